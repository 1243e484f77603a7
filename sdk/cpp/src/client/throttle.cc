#include "client/throttle.h"

#include <utility>

#include "client/core.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

namespace {
constexpr std::size_t kInsideMax = 16;  // as many connections as a member's pool keeps
}

void Throttle::enter(Go go) {
  {
    std::scoped_lock lock(mutex_);
    if (inside_ == kInsideMax) return waiting_.push_back(std::move(go));
    ++inside_;
  }
  go(pass());
}

Throttle::Pass Throttle::pass() {
  return {nullptr, weak_call(&core_, [](Core& core, std::nullptr_t) { core.lists().left(); })};
}

void Throttle::left() {
  Go next;
  {
    std::scoped_lock lock(mutex_);
    if (waiting_.empty()) {
      --inside_;
      return;
    }
    next = std::move(waiting_.front());
    waiting_.pop_front();
  }
  core_.loop().post(weak_call(&core_, [next = std::move(next)](Core& core) { next(core.lists().pass()); }));
}

}  // namespace conclave::inline v1::internal
