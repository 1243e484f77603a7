#include "watch/stream_failures.h"

namespace conclave::inline v1::internal {

void StreamFailures::report(std::size_t endpoint, const StreamFailure& failure) {
  last_ = "watch stream to " + core_.endpoints().url(endpoint) + ' ';
  last_ += failure.cause;
  if (!failure.detail.empty()) last_ += ": " + failure.detail;
  last_ = core_.endpoints().with_dns_problem(endpoint, std::move(last_));
  if (reported_.emplace(endpoint, failure.cause).second) core_.log(LogLevel::kWarning, last_);
}

void StreamFailures::report_recovery(std::size_t endpoint) {
  if (reported_.empty()) return;
  reported_.clear();
  last_.clear();
  core_.log(LogLevel::kInfo, "watch stream to " + core_.endpoints().url(endpoint) + " is established");
}

// A member that has failed comes after all healthy ones, even if a stream to those has failed earlier.
bool StreamFailures::has_alternative() const {
  const Endpoints::Ranking members = core_.endpoints().ranking();
  return ((members.healthy != 0 ? members.healthy : members.active) & ~avoided_) != 0;
}

// Streams that end together count as one failure.
void StreamFailures::avoid(std::size_t endpoint) {
  avoided_ |= endpoint_bit(endpoint);
  const TimePoint now = BootClock::now();
  if (!has_alternative() && now >= not_before_) not_before_ = now + backoff_.next();
}

void StreamFailures::reset() {
  backoff_.reset();
  avoided_ = 0;
}

std::size_t StreamFailures::choose_endpoint() {
  if (!has_alternative()) avoided_ = 0;
  return core_.endpoints().choose(avoided_);
}

}  // namespace conclave::inline v1::internal
