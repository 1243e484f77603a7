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

// Streams that end together count as one failure.
void StreamFailures::avoid(std::size_t endpoint) {
  avoided_ |= endpoint_bit(endpoint);
  const TimePoint now = BootClock::now();
  if (!core_.endpoints().any_untried(avoided_) && now >= not_before_) not_before_ = now + backoff_.next();
}

void StreamFailures::reset() {
  backoff_.reset();
  avoided_ = 0;
}

std::size_t StreamFailures::choose_endpoint() {
  Endpoints& endpoints = core_.endpoints();
  if (!endpoints.any_untried(avoided_)) avoided_ = 0;
  const std::uint64_t unwanted = avoided_ | endpoints.failing();
  return endpoints.choose(endpoints.any_untried(unwanted) ? unwanted : avoided_);
}

}  // namespace conclave::inline v1::internal
