#include "client/latency_ranking.h"

#include <algorithm>
#include <utility>

#include "client/endpoints.h"

namespace conclave::inline v1::internal {

namespace {
constexpr std::chrono::milliseconds kSlowCall{50};
constexpr int kMuchSlower = 3;
constexpr std::chrono::seconds kWindowMin{1};
constexpr int kWindowCallsMin = 3;
constexpr std::chrono::minutes kComparisonInterval{1};
constexpr std::chrono::minutes kAvoidedFor{10};
}  // namespace

LatencyRanking::Decision LatencyRanking::record(std::size_t endpoint, TimePoint sent_at, TimePoint now,
                                                std::uint64_t healthy, std::uint64_t random) {
  if (endpoint != window_.endpoint) {
    if (sent_at < window_.began_at) return {};  // it was in flight when the client moved
    window_ = {.endpoint = endpoint, .began_at = sent_at};
  }
  window_.total += now - sent_at;
  window_.longest = std::max(window_.longest, now - sent_at);
  if (++window_.calls < kWindowCallsMin || now - window_.began_at < kWindowMin) return {};
  const Duration latency = (window_.total - window_.longest) / (window_.calls - 1);  // one call may need a handshake
  const Decision decision = compare(endpoint, latency, now, healthy, random);
  window_ = {.endpoint = decision.move_to.value_or(endpoint), .began_at = now};
  return decision;
}

LatencyRanking::Decision LatencyRanking::compare(std::size_t endpoint, Duration latency, TimePoint now,
                                                 std::uint64_t healthy, std::uint64_t random) {
  // One slow window may be an election.
  const bool lasts = std::exchange(slow_, latency >= kSlowCall ? std::optional(endpoint) : std::nullopt) == endpoint;
  if (compared_.empty()) {
    const bool news = now >= compared_at_ + kComparisonInterval || latency >= kMuchSlower * settled_;
    if (!slow_ || !lasts || !news) return {};
    origin_ = endpoint;
  }
  const bool first_visit = compared_.insert_or_assign(endpoint, latency).second;
  std::uint64_t untried = healthy;
  for (const auto& [compared, unused] : compared_) untried &= ~endpoint_bit(compared);
  const Duration at_origin = compared_[origin_];
  // A second visit means that the move has failed.
  if (untried != 0 && first_visit && (slow_ || kMuchSlower * latency > at_origin))
    return {.move_to = pick_endpoint(untried, random)};

  const auto [fastest, least] = *std::ranges::min_element(compared_, {}, &decltype(compared_)::value_type::second);
  const bool leaves = kMuchSlower * least <= at_origin;
  for (const auto& [compared, measured] : std::exchange(compared_, {}))
    avoided_until_[compared] = kMuchSlower * least <= measured ? now + kAvoidedFor : now;
  compared_at_ = now;
  settled_ = leaves ? least : at_origin;
  return {.move_to = leaves ? fastest : origin_, .left = leaves ? std::optional(origin_) : std::nullopt};
}

bool LatencyRanking::avoids(std::size_t endpoint, TimePoint now) const {
  const auto avoided = avoided_until_.find(endpoint);
  return (!compared_.empty() && now < window_.began_at + kComparisonInterval) ||
         (avoided != avoided_until_.end() && now < avoided->second);
}

}  // namespace conclave::inline v1::internal
