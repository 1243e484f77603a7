#include "client/members/latency_ranking.h"

#include <algorithm>
#include <utility>

#include "client/members/endpoints.h"

namespace conclave::inline v1::internal {

namespace {
constexpr std::chrono::milliseconds kSlowCall{50};
constexpr int kMuchSlower = 3;
constexpr std::chrono::seconds kWindowMin{1};
constexpr int kWindowCallsMin = 3;
constexpr std::chrono::minutes kComparisonIntervalMin{1};
constexpr std::chrono::minutes kComparisonIntervalMax{60};
constexpr std::chrono::minutes kAvoidedFor{10};
}  // namespace

LatencyRanking::Decision LatencyRanking::record(const Sample& call, TimePoint now, std::uint64_t healthy,
                                                std::uint64_t random) {
  if (comparison_ && now >= comparison_->abandon_at) return conclude(*comparison_, now);
  if (comparison_ && comparison_->of_writes != call.write) return {};
  auto& [window, slow, settled] = series_.at(call.write ? 1 : 0);
  if (call.endpoint != window.endpoint) {
    if (call.sent_at < window.began_at) return {};  // it was in flight when the client moved
    window = {.endpoint = call.endpoint, .began_at = call.sent_at};
  }
  window.total += now - call.sent_at;
  window.longest = std::max(window.longest, now - call.sent_at);
  if (++window.calls < kWindowCallsMin || now - window.began_at < kWindowMin) return {};
  const Duration latency = (window.total - window.longest) / (window.calls - 1);  // one call may need a handshake
  window = {.endpoint = call.endpoint, .began_at = now};

  // One slow window may be an election.
  const bool was_slow =
      std::exchange(slow, latency >= kSlowCall ? std::optional(call.endpoint) : std::nullopt) == call.endpoint;
  if (!comparison_) {
    if (!slow || !was_slow || (now < next_comparison_ && latency < kMuchSlower * settled)) return {};
    comparison_ = Comparison{.of_writes = call.write, .origin = call.endpoint};
  }
  Comparison& comparison = *comparison_;
  comparison.latencies[call.endpoint] = latency;
  comparison.visited |= endpoint_bit(call.endpoint);
  std::uint64_t candidates = healthy & ~comparison.visited;
  for (const auto& [endpoint, until] : avoided_until_)
    if (now < until) candidates &= ~endpoint_bit(endpoint);
  if (candidates == 0 || (!slow && kMuchSlower * latency <= comparison.latencies[comparison.origin]))
    return conclude(comparison, now);
  window.endpoint = pick_endpoint(candidates, random);
  comparison.visited |= endpoint_bit(window.endpoint);
  comparison.abandon_at = now + kComparisonIntervalMin;
  return {.move_to = window.endpoint};
}

LatencyRanking::Decision LatencyRanking::conclude(const Comparison& done, TimePoint now) {
  const auto [fastest, least] =
      *std::ranges::min_element(done.latencies, {}, [](const auto& one) { return one.second; });
  const bool leaves = kMuchSlower * least <= done.latencies.at(done.origin);
  const std::size_t chosen = leaves ? fastest : done.origin;
  const Duration achieved = done.latencies.at(chosen);
  for (const std::size_t endpoint : endpoint_indexes(done.visited)) {
    const auto measured = done.latencies.find(endpoint);
    const bool avoided = measured == done.latencies.end() || kMuchSlower * achieved <= measured->second;
    avoided_until_[endpoint] = avoided ? now + kAvoidedFor : now;
  }
  Series& series = series_.at(done.of_writes ? 1 : 0);
  series.window = {.endpoint = chosen, .began_at = now};
  series.settled = achieved;
  interval_ = std::clamp<Duration>(leaves ? Duration() : 2 * interval_, kComparisonIntervalMin, kComparisonIntervalMax);
  next_comparison_ = now + interval_;
  const Decision decision{.move_to = chosen, .left = leaves ? std::optional(done.origin) : std::nullopt};
  comparison_.reset();
  return decision;
}

bool LatencyRanking::avoids(std::size_t endpoint, TimePoint now) const {
  const auto avoided = avoided_until_.find(endpoint);
  return (comparison_ && now < comparison_->abandon_at) || (avoided != avoided_until_.end() && now < avoided->second);
}

}  // namespace conclave::inline v1::internal
