#include "rpc/reads/write_responses.h"

#include <unordered_map>
#include <utility>

#include "base/thread.h"

namespace rpc {
namespace {

struct WriteResponse {
  WriteResponses::Claim claim;
  std::unique_ptr<http::Message> message;
  int64_t revision = 0;
  http::Reply reply;

  void send() {
    if (!reply.wanted()) return reply.fail(Code::kCancelled, "context canceled");
    http::PartsEncoder encoder(reply.codec());
    encoder.add(*message);
    encoder.close();
    message.reset();
    const auto on_drop = [claim = std::move(claim)](const http::Encoded* gone) { delete gone; };
    reply.send_part(
        {new http::Encoded{.codec = encoder.codec(), .bytes = encoder.take(), .revision = revision}, on_drop},
        /*last=*/true);
  }
};

}  // namespace

class WriteResponses::Ledger {
 public:
  explicit Ledger(size_t response_bytes_max) : response_bytes_max_(response_bytes_max) {}

  bool add(const http::Peer* connection, size_t bytes) EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    const auto found = held_.find(connection);
    const size_t held = found == held_.end() ? 0 : found->second;
    const bool fits = held + bytes <= kConnectionFactor * response_bytes_max_ &&
                      total_ + bytes <= kProcessFactor * response_bytes_max_;
    if (!fits && (held > 0 || bytes > kFirstResponseBytes)) return false;
    held_[connection] += bytes;
    total_ += bytes;
    return true;
  }

  void remove(const http::Peer* connection, size_t bytes) EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    total_ -= bytes;
    if ((held_[connection] -= bytes) == 0) held_.erase(connection);
  }

 private:
  const size_t response_bytes_max_;
  Mutex mutex_;
  std::unordered_map<const http::Peer*, size_t> held_ GUARDED_BY(mutex_);
  size_t total_ GUARDED_BY(mutex_) = 0;
};

// The claims limit the encoder's queue.
WriteResponses::WriteResponses(int64_t response_bytes_max)
    : ledger_(std::make_shared<Ledger>(response_bytes_max)), encoder_("write-responses", 1, SIZE_MAX) {}

WriteResponses::Claim WriteResponses::claim(const ConnectionId& connection, size_t bytes) {
  if (!ledger_->add(connection.get(), bytes)) return nullptr;
  return {ledger_.get(),
          [ledger = ledger_, connection, bytes](const void*) { ledger->remove(connection.get(), bytes); }};
}

void WriteResponses::send(Claim claim, std::unique_ptr<http::Message> response, int64_t revision, http::Reply reply) {
  const bool is_small = response->ByteSizeLong() <= kInlineBytes;
  const auto job =
      std::make_shared<WriteResponse>(WriteResponse{std::move(claim), std::move(response), revision, std::move(reply)});
  if (is_small) return job->send();
  encoder_.submit([job] { job->send(); });
}

}  // namespace rpc
