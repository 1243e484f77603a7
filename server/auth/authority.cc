#include "auth/authority.h"

namespace auth {

Authority::Subscription::Subscription(Authority& authority, Listener listener) : authority_(authority) {
  MutexLock lock(authority_.listeners_mutex_);
  position_ = authority_.listeners_.insert(authority_.listeners_.end(), std::move(listener));
}

Authority::Subscription::~Subscription() {
  MutexLock lock(authority_.listeners_mutex_);
  authority_.listeners_.erase(position_);
}

StatePtr Authority::state() const {
  MutexLock lock(state_mutex_);
  return state_;
}

void Authority::publish(const StatePtr& state) {
  {
    MutexLock lock(state_mutex_);
    state_ = state;
    generation_.fetch_add(1, std::memory_order_release);
  }
  MutexLock lock(listeners_mutex_);
  for (const Listener& listener : listeners_) listener(*state);
}

}  // namespace auth
