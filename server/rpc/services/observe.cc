#include "rpc/services/observe.h"

#include <atomic>
#include <string>
#include <utility>

#include "api/election.pb.h"
#include "rpc/services/turns.h"

namespace rpc {
namespace {

// Looks for the key that has its turn and watches it until it is gone; while there is none, the first put below the
// name ends the wait.
class Observer final : public http::StreamHandler {
 public:
  Observer(Context& context, std::shared_ptr<http::ServerStream> stream)
      : context_(context),
        stream_(stream),
        watches_(context.member.watches().open([stream = std::move(stream)] { stream->wake(); })) {}
  ~Observer() override { watches_->close(); }

  void on_message(http::MessagePtr request) override {
    prefix_ = static_cast<const v3electionpb::LeaderRequest&>(*request).name() + "/";
    context_.member.linearize([stream = stream_, begun = begun_](const Status& status) {
      if (!status) return stream->finish(unknown(status.error()));
      begun->store(true, std::memory_order_release);
      stream->wake();
    });
  }
  void on_half_close() override {}
  void on_cancel() override { watches_->close(); }

  void pull(http::Sink& sink) override {
    if (!begun_->load(std::memory_order_acquire)) return;
    while (!sink.full()) {
      if (watch_ == 0) {
        if (const Status looked = look(sink); !looked) return stream_->finish(unknown(looked.error()));
      } else if (response_ == nullptr) {
        response_ = watches_->take();
        next_event_ = 0;
        if (response_ == nullptr) return;
      } else {
        read_on(sink);
      }
    }
  }

 private:
  Status look(http::Sink& sink) {
    etcdserverpb::RangeResponse found;
    const auto reader = context_.member.reader();
    TRY(reader->range(first_created(prefix_), &found));
    const int64_t revision = reader->at().revision;
    if (found.kvs_size() == 0) {
      watch(prefix_, end_of_prefix(prefix_), revision + 1);
    } else {
      watch(found.kvs(0).key(), "", revision + 1);
      send(std::move(*found.mutable_kvs(0)), revision, sink);
    }
    return {};
  }

  // The next event of the response at hand.
  void read_on(http::Sink& sink) {
    const auto& message = response_->message;
    if (message.watch_id() != watch_ || next_event_ >= message.events_size()) {
      if (message.watch_id() == watch_ && message.canceled()) unwatch();  // compacted: what is now, is news enough
      response_.reset();
      return;
    }
    const mvccpb::Event& event = message.events(next_event_++);
    if (event.type() == mvccpb::Event::DELETE) return unwatch();
    const int64_t revision = event.kv().mod_revision();
    const bool is_first = !has_leader_;
    send(event.kv(), revision, sink);
    if (!is_first) return;
    const std::string key = event.kv().key();
    unwatch();
    watch(key, "", revision + 1);
  }

  void watch(const std::string& key, const std::string& end, int64_t from) {
    etcdserverpb::WatchCreateRequest request;
    request.set_watch_id(watch_ = ++last_watch_);
    request.set_key(key);
    request.set_range_end(end);
    request.set_start_revision(from);
    has_leader_ = end.empty();
    if (!has_leader_) request.add_filters(etcdserverpb::WatchCreateRequest::NODELETE);
    watches_->create(request);
  }

  void unwatch() {
    watches_->cancel(std::exchange(watch_, 0));
    response_.reset();
  }

  void send(mvccpb::KeyValue kv, int64_t revision, http::Sink& sink) {
    v3electionpb::LeaderResponse response;
    context_.header.fill_at(revision, response.mutable_header());
    *response.mutable_kv() = std::move(kv);
    sink.send(response);
  }

  Context& context_;
  const std::shared_ptr<http::ServerStream> stream_;
  const std::shared_ptr<watch::Stream> watches_;
  const std::shared_ptr<std::atomic<bool>> begun_ = std::make_shared<std::atomic<bool>>(false);
  std::string prefix_;
  int64_t watch_ = 0;  // 0: look who leads
  int64_t last_watch_ = 0;
  bool has_leader_ = false;  // else the watch is for the first candidate
  watch::ResponsePtr response_;
  int next_event_ = 0;
};

}  // namespace

Result<std::unique_ptr<http::StreamHandler>> observe(Context& context, std::shared_ptr<http::ServerStream> stream) {
  return std::make_unique<Observer>(context, std::move(stream));
}

}  // namespace rpc
