#include "admin/download.h"

#include <algorithm>
#include <condition_variable>
#include <optional>
#include <utility>

#include "codec/codec.h"
#include "http/transport.h"
#include "runtime/guarded.h"

namespace conclave::inline v1::internal {

namespace {
constexpr std::size_t kDownloadBufferBytes = std::size_t{1} << 20U;
constexpr std::chrono::seconds kDownloadWaitMax{1};  // BootClock can jump ahead of the condition variable's clock
}  // namespace

struct Download::Inbox {
  AnnotatedMutex mutex;
  std::condition_variable_any changed;
  std::string bytes CONCLAVE_GUARDED_BY(mutex);
  std::optional<HttpReply> end CONCLAVE_GUARDED_BY(mutex);
  std::weak_ptr<Stream> stream CONCLAVE_GUARDED_BY(mutex);

  void add(std::string_view piece) {
    const MutexGuard guard(mutex);
    bytes += piece;
    if (const auto source = stream.lock(); source && bytes.size() >= kDownloadBufferBytes) source->pause();
    changed.notify_all();
  }

  void finish(HttpReply reply) {
    const MutexGuard guard(mutex);
    if (!end) end = std::move(reply);
    changed.notify_all();
  }

  void wake() {
    const MutexGuard guard(mutex);
    changed.notify_all();
  }
};

Download::Download(Core& core)
    : core_(core), inbox_(std::make_shared<Inbox>()), closer_(core.on_close([inbox = inbox_] { inbox->wake(); })) {}

Download::~Download() {
  core_.forget_close(closer_);
  if (exchange_) exchange_->cancel();
}

void Download::get(const std::string& path) {
  exchange_ =
      core_.endpoints().member(0)->get(path, [inbox = inbox_](HttpReply end) { inbox->finish(std::move(end)); });
}

void Download::stream(const char* path) {
  stream_ = core_.endpoints().member(0)->stream(
      {.path = path, .head = "{}", .needs_leader = false},
      [inbox = inbox_](std::string_view piece) { inbox->add(piece); },
      [inbox = inbox_](HttpReply end) { inbox->finish(std::move(end)); });
  exchange_ = stream_;
  const MutexGuard guard(inbox_->mutex);
  inbox_->stream = stream_;
}

Result<Download::Part> Download::next(TimePoint deadline, const std::stop_token& stop) {
  const std::string endpoint = core_.endpoints().url(0);
  Inbox& inbox = *inbox_;
  const std::stop_callback on_stop(stop, [&inbox] { inbox.wake(); });
  Part part;
  {
    const MutexGuard guard(inbox.mutex);
    for (;;) {
      if (core_.closed()) return fail(core_.why_closed());
      if (stop.stop_requested()) return fail(Code::kCancelled, "stopped by the caller");
      const auto left = deadline - BootClock::now();
      if (left.count() <= 0)
        return fail(
            {.code = Code::kDeadlineExceeded, .message = "timed out waiting for a response", .endpoint = endpoint});
      if (!inbox.bytes.empty()) break;
      if (auto& end = inbox.end) {
        if (!end->failure.empty()) return fail(transport_error(end->failure, endpoint));
        return Part{.bytes = std::move(end->body), .status = end->status};
      }
      inbox.changed.wait_for(inbox.mutex, std::min<std::chrono::nanoseconds>(left, kDownloadWaitMax));
    }
    part.bytes.swap(inbox.bytes);
  }
  stream_->resume();
  return part;
}

}  // namespace conclave::inline v1::internal
