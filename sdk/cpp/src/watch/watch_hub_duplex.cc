// Adds watches to a running stream and cancels them there, so that a short wait needs no connection of its own.
#include <algorithm>

#include "client/core.h"
#include "watch/watch_core.h"
#include "watch/watch_hub.h"

namespace conclave::inline v1::internal {

namespace {
constexpr std::chrono::milliseconds kCancelDelay{100};  // most cancellations go with the next request instead
}

bool WatchHub::is_duplex(const Carrier& carrier) {
  return carrier.open_ended && carrier.stream && carrier.stream->duplex();
}

// A stream that is due for renewal accepts nothing, because it can move only when all its watches are confirmed.
bool WatchHub::accepts_watches(const Carrier& carrier, TimePoint now) const {
  if (!is_duplex(carrier) || carrier.successor != 0 || carrier.suspect || core_.closed()) return false;
  const TimePoint until = carrier.empty() ? carrier.heard_at + core_.tuning().watch_quiet : renew_at(carrier);
  return now < std::min(until, carrier.heartbeat_by) && carrier.carried + carrier.asked < kWatchesMax &&
         carrier.endpoint == core_.endpoints().choose(0) && carrier.known.epoch == core_.history().epoch();
}

// Only for a watch that no stream knows yet: a watch tells its requests apart by their stream.
bool WatchHub::add_to_running_stream(const std::shared_ptr<WatchCore>& watch, Seat& seat) {
  if (watch->was_requested()) return false;
  const TimePoint now = BootClock::now();
  const auto found =
      std::ranges::find_if(carriers_, [&](const auto& one) { return accepts_watches(*one.second, now); });
  if (found == carriers_.end()) return false;
  Carrier& carrier = *found->second;
  if (carrier.empty()) carrier.progress_at = now;  // no watch is behind
  if (carrier.asked++ == 0) carrier.asked_at = now;
  seat.asked = carrier.id;
  carrier.watches.request(watch);
  carrier.cancel_at = kNever;
  carrier.stream->send(carrier.watches.take_cancel_requests() + watch->create_request(carrier.id) + "\n");
  check_later();
  return true;
}

void WatchHub::abandon(Carrier& carrier, std::int64_t watch_id) {
  carrier.watches.abandon(watch_id);
  if (!carrier.open_ended || carrier.cancel_at != kNever) return;
  carrier.cancel_at = after(kCancelDelay);
  check_later();
}

// One stream without watches is kept for the next.
void WatchHub::close_if_empty(After& after, const Carrier& carrier) {
  if (!carrier.empty()) return;
  const TimePoint now = BootClock::now();
  const auto is_alternative = [&](const auto& other) {
    return other.first != carrier.id && accepts_watches(*other.second, now);
  };
  if (!accepts_watches(carrier, now) || std::ranges::any_of(carriers_, is_alternative)) return erase(after, carrier.id);
  check_later();
}

TimePoint WatchHub::tidy_at(const Carrier& carrier) const {
  return std::min(carrier.cancel_at, carrier.empty() ? carrier.heard_at + core_.tuning().watch_quiet : kNever);
}

void WatchHub::tidy(After& after, TimePoint now) {
  std::vector<CarrierPtr> due;
  for (const auto& [id, carrier] : carriers_)
    if (tidy_at(*carrier) <= now) due.push_back(carrier);
  for (const CarrierPtr& carrier : due) {
    carrier->cancel_at = kNever;
    if (is_duplex(*carrier)) carrier->stream->send(carrier->watches.take_cancel_requests());
    close_if_empty(after, *carrier);
  }
}

void WatchHub::close_empty_streams() {
  change([this](After& after) {
    std::vector<std::uint64_t> empty;
    for (const auto& [id, carrier] : carriers_)
      if (carrier->empty()) empty.push_back(id);
    for (const std::uint64_t id : empty) erase(after, id);
  });
}

}  // namespace conclave::inline v1::internal
