#include "runtime/signal_mask.h"

#include <pthread.h>

#include <initializer_list>
#include <utility>

namespace conclave::inline v1::internal {

namespace {

thread_local std::optional<sigset_t> adopted_mask;  // set only while an SDK thread runs SDK code

sigset_t without_faults(sigset_t mask) {
  for (const int fault : {SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV, SIGSYS, SIGTRAP}) sigdelset(&mask, fault);
  return mask;
}

}  // namespace

sigset_t application_mask() {
  if (adopted_mask) return *adopted_mask;
  sigset_t mask{};
  ::pthread_sigmask(SIG_SETMASK, nullptr, &mask);
  return without_faults(mask);
}

void adopt_application_mask(const sigset_t& mask) { adopted_mask = mask; }

SignalsBlocked::SignalsBlocked() {
  sigset_t all{};
  sigfillset(&all);
  const sigset_t blocked = without_faults(all);
  ::pthread_sigmask(SIG_SETMASK, &blocked, &before_);
}

SignalsBlocked::~SignalsBlocked() { ::pthread_sigmask(SIG_SETMASK, &before_, nullptr); }

ApplicationSignals::ApplicationSignals() : mask_(std::exchange(adopted_mask, std::nullopt)) {
  if (mask_) ::pthread_sigmask(SIG_SETMASK, &*mask_, &before_);
}

ApplicationSignals::~ApplicationSignals() {
  if (!mask_) return;
  ::pthread_sigmask(SIG_SETMASK, &before_, nullptr);
  adopted_mask = mask_;
}

}  // namespace conclave::inline v1::internal
