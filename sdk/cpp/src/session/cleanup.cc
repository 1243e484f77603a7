#include "session/cleanup.h"

#include <memory>
#include <utility>

namespace conclave::inline v1::internal {

namespace {

// Owned by its call or its timer, so its steps never overlap.
class CleanupRun : public std::enable_shared_from_this<CleanupRun> {
 public:
  CleanupRun(Core& core, Cleanup cleanup) : core_(core), busy_(core.busy()), cleanup_(std::move(cleanup)) {}

  void send() { cleanup_.send(std::bind_front(&CleanupRun::on_reply, shared_from_this())); }

 private:
  void on_reply(const Result<Reply>& reply) {
    if (core_.ended() || !cleanup_.unfinished(reply)) return;
    if (!reply && !std::exchange(warned_, true))
      core_.log(LogLevel::kWarning, "cannot " + cleanup_.action + "; retrying: " + to_string(reply.error()));
    core_.loop().at(after(backoff_.next()), [self = shared_from_this()] { self->send(); });
  }

  Core& core_;
  const std::shared_ptr<void> busy_;  // also keeps core_ alive
  const Cleanup cleanup_;
  Backoff backoff_;
  bool warned_ = false;
};

}  // namespace

void run_cleanup(Core& core, Cleanup cleanup) { std::make_shared<CleanupRun>(core, std::move(cleanup))->send(); }

}  // namespace conclave::inline v1::internal
