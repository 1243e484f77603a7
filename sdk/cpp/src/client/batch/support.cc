#include "client/batch/support.h"

#include <chrono>

#include "client/batch/messages.h"
#include "codec/codec.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

namespace {
constexpr std::chrono::seconds kSupportCheckInterval{2};
}

BatchSupport::~BatchSupport() {
  if (check_) check_->cancel();
}

// An empty batch is harmless whatever a proxy or another server makes of it.
bool BatchSupport::is_confirmed(Member& member) {
  if (confirmed_) return true;
  TimePoint due = next_check_;
  if (BootClock::now() < due || !next_check_.compare_exchange_strong(due, after(kSupportCheckInterval))) return false;
  auto check = member.post(method::kBatch, "{}", true, weak_call(this, [](BatchSupport& self, const HttpReply& reply) {
                             self.confirmed_ = batch_responses(reply, 0).has_value();
                           }));
  {
    const MutexGuard lock(mutex_);
    check_.swap(check);
  }
  if (check) check->cancel();
  return false;
}

void BatchSupport::pause() {
  next_check_ = after(kSupportCheckInterval);
  confirmed_ = false;
}

}  // namespace conclave::inline v1::internal
