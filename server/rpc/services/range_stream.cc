// KV.RangeStream (etcd 3.7): a range of any size in messages of some 256 KiB, all of one revision. Each is read by the
// threads for large reads once the one before has left: a client that reads slowly holds up itself only.
#include <atomic>
#include <optional>
#include <utility>

#include "api/services.pb.h"
#include "apply/shape.h"
#include "base/thread.h"
#include "rpc/reads/range_pages.h"
#include "rpc/services/context.h"

namespace rpc {
namespace {

using etcdserverpb::RangeRequest;
using etcdserverpb::RangeResponse;
using etcdserverpb::RangeStreamResponse;

constexpr const char* kErrorSorted = "RangeStream does not support custom sort orders";
constexpr const char* kErrorFiltered = "RangeStream does not support revision filters";

Status check(const RangeRequest& request) {
  TRY(apply::check_range(request));
  const bool by_key = request.sort_target() == RangeRequest::KEY && request.sort_order() == RangeRequest::ASCEND;
  if (request.sort_order() != RangeRequest::NONE && !by_key) return ::fail(Code::kUnimplemented, kErrorSorted);
  if (request.min_mod_revision() != 0 || request.max_mod_revision() != 0 || request.min_create_revision() != 0 ||
      request.max_create_revision() != 0) {
    return ::fail(Code::kUnimplemented, kErrorFiltered);
  }
  return {};
}

// Where one message stands: the reading, and what of it is there to be sent. The pool's thread and the io thread take
// turns: the next message is asked for when the one before was taken.
class Reading final : public http::ReplyTarget, public std::enable_shared_from_this<Reading> {
 public:
  Reading(Context& context, std::shared_ptr<const RangeRequest> request, std::shared_ptr<http::ServerStream> stream,
          ConnectionId connection)
      : context_(context),
        pages_(context.member, context.header, std::move(request)),
        stream_(std::move(stream)),
        connection_(std::move(connection)) {}

  void ask() {
    context_.large->submit(std::make_unique<Page>(shared_from_this()), http::Reply(shared_from_this(), 1), connection_);
  }
  void cancel() { wanted_.store(false, std::memory_order_release); }

  struct Message {
    std::shared_ptr<const http::Encoded> encoded;
    bool last = false;
  };
  std::optional<Message> take() {
    MutexLock lock(mutex_);
    if (message_ == nullptr) return std::nullopt;
    return Message{std::exchange(message_, nullptr), last_};
  }

  // The pool's answers.
  void answer(uint64_t, http::Answer answer) override {
    if (!answer) stream_->finish(::fail(answer.error()));
  }
  void answer_now(uint64_t, const http::Message&) override {}
  void answer_part(uint64_t, std::shared_ptr<const http::Encoded> part, bool) override {
    {
      MutexLock lock(mutex_);
      message_ = std::move(part);
    }
    stream_->wake();
  }
  bool wanted(uint64_t) const override { return wanted_.load(std::memory_order_acquire); }
  http::Codec codec() const override { return stream_->codec(); }

 private:
  class Page final : public LargeRead {
   public:
    explicit Page(std::shared_ptr<Reading> reading) : reading_(std::move(reading)) {}
    Result<bool> next(mvcc::Reader& reader, http::PartsEncoder& to) override {
      TRY(reading_->read(reader, to));
      return true;
    }
    void restart() override {}  // it is one piece
    bool whole() const override { return reading_->pages_.in_one_piece(); }
    bool refills_stream() const override { return reading_->started_; }

   private:
    const std::shared_ptr<Reading> reading_;
  };

  Status read(mvcc::Reader& reader, http::PartsEncoder& to) {
    RangeStreamResponse response;
    RangeResponse& part = *response.mutable_range_response();
    TRY_ASSIGN(const bool last, pages_.next(reader, &part));
    started_ = true;
    if (part.has_header()) header_ = part.header();
    part.clear_header();
    if (last) *part.mutable_header() = header_;
    to.add(response);
    MutexLock lock(mutex_);
    last_ = last;
    return {};
  }

  Context& context_;
  RangePages pages_;
  bool started_ = false;
  etcdserverpb::ResponseHeader header_;
  const std::shared_ptr<http::ServerStream> stream_;
  const ConnectionId connection_;
  std::atomic<bool> wanted_{true};
  Mutex mutex_;
  std::shared_ptr<const http::Encoded> message_ GUARDED_BY(mutex_);
  bool last_ GUARDED_BY(mutex_) = false;
};

class RangeStream final : public http::StreamHandler {
 public:
  RangeStream(Context& context, std::shared_ptr<http::ServerStream> stream, ConnectionId connection)
      : context_(context), stream_(std::move(stream)), connection_(std::move(connection)) {}
  ~RangeStream() override { on_cancel(); }

  void on_message(http::MessagePtr message) override {
    if (std::exchange(requested_, true)) return;  // further messages would each queue a read
    const auto& sent = static_cast<const RangeRequest&>(*message);
    if (Status sound = check(sent); !sound) return stream_->finish(std::move(sound));
    context_.counters.ranges.add();
    reading_ = std::make_shared<Reading>(context_, std::make_shared<RangeRequest>(sent), stream_, connection_);
    if (sent.serializable() || context_.member.linearizable_now()) return reading_->ask();
    context_.member.linearize([reading = reading_, stream = stream_](Status status) {
      if (!status) return stream->finish(std::move(status));
      reading->ask();
    });
  }
  void on_half_close() override {}
  void on_cancel() override {
    if (reading_ != nullptr) reading_->cancel();
  }

  void pull(http::Sink& sink) override {
    while (reading_ != nullptr && !sink.full()) {
      const auto message = reading_->take();
      if (!message) return;
      sink.send(message->encoded);
      if (!message->last) {
        reading_->ask();
        continue;
      }
      reading_.reset();
      stream_->finish({});
    }
  }

 private:
  Context& context_;
  const std::shared_ptr<http::ServerStream> stream_;
  const ConnectionId connection_;
  bool requested_ = false;
  std::shared_ptr<Reading> reading_;
};

}  // namespace

void add_range_stream(http::Router& router, Context& context) {
  router.stream({.name = "/etcdserverpb.KV/RangeStream",
                 .paths = {},  // etcd's gateway does not have it either
                 .request = &RangeRequest::default_instance(),
                 .open = [&context](http::StreamStart start) -> Result<std::unique_ptr<http::StreamHandler>> {
                   return std::make_unique<RangeStream>(context, std::move(start.stream), std::move(start.info.peer));
                 },
                 .single_request = true});
}

}  // namespace rpc
