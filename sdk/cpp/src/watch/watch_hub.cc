// Which stream carries which watch: opened, changed over, let go. What they say is in watch_hub_messages.cc.
#include "watch/watch_hub.h"

#include <algorithm>

#include "client/core.h"
#include "codec/codec.h"
#include "runtime/weak_call.h"
#include "watch/watch_core.h"

namespace conclave::inline v1::internal {

namespace {

// How long after a renewed stream its progress is asked for: enough for the server to catch up with the positions.
constexpr std::chrono::milliseconds kProgressDelay{500};
constexpr const char* kProgress = "{\"progress_request\":{}}\n";
constexpr std::chrono::milliseconds kShare{20};  // with kSmallStreams streams, new watches wait so long for each other
constexpr int kBusyFactor = 4;                   // a busy stream is opened anew so much later than a silent one
constexpr std::size_t kEndedMax = 16;            // watches that ended, but not their stream, beyond those that did not
constexpr const char* kUnconfirmed =
    "was not confirmed in time: the member is unresponsive, or a proxy buffers the response (nginx: set "
    "\"proxy_buffering off\")";

}  // namespace

WatchHub& watch_hub(Core& core) {
  WatchHubSlot& slot = core.watches_;
  std::call_once(slot.created, [&] {
    slot.hub = std::make_shared<WatchHub>(core);
    slot.endpoints_changed = [](WatchHub& hub) { hub.endpoints_changed(); };
    core.on_close([hub = slot.hub.get()] { hub->close_empty_streams(); });
  });
  return *slot.hub;
}

void WatchHub::update(const std::shared_ptr<WatchCore>& watch) {
  change([&](After& after) {
    const WatchCore::Wish wish = watch->wish();
    // Without a seat, the watch is waiting for a stream that was requested just as it left, and that will not take it.
    if (wish == WatchCore::Wish::kStay && seats_.contains(watch.get())) return;
    Seat& seat = seats_[watch.get()];
    leave(after, seat);
    if (wish == WatchCore::Wish::kLeave) {
      seats_.erase(watch.get());
      return;
    }
    seat.watch = watch;
    seat.number = ++last_seat_;
    if (add_to_running_stream(watch, seat)) return;
    waiting_.push_back(watch.get());
    open_later(small().size() < kSmallStreams ? std::chrono::milliseconds(0) : kShare);
  });
}

void WatchHub::forget(const WatchCore* watch) {
  change([&](After& after) {
    const auto found = seats_.find(watch);
    if (found == seats_.end()) return;
    leave(after, found->second);
    seats_.erase(found);
  });
}

TimePoint WatchHub::heard_at(const WatchCore* watch) const {
  std::scoped_lock lock(mutex_);
  const auto found = seats_.find(watch);
  const CarrierPtr carrier = found == seats_.end() ? nullptr : find(found->second.carrier);
  return carrier ? carrier->heard_at : TimePoint{};
}

WatchHub::CarrierPtr WatchHub::find(std::uint64_t id) const {
  const auto found = carriers_.find(id);
  return found == carriers_.end() ? nullptr : found->second;
}

void WatchHub::leave(After& after, Seat& seat) {
  const CarrierPtr carrier = find(std::exchange(seat.carrier, 0));
  const CarrierPtr asked = find(std::exchange(seat.asked, 0));
  if (carrier) {
    --carrier->carried;
    abandon(*carrier, seat.watch_id);
  }
  if (asked) --asked->asked;
  for (const CarrierPtr& one : {carrier, asked})
    if (one) close_if_empty(after, *one);
}

void WatchHub::erase(After& after, std::uint64_t id) {
  const CarrierPtr carrier = find(id);
  if (!carrier) return;
  after.cancel.push_back(carrier->stream);
  carriers_.erase(id);
  for (const auto& [other_id, other] : carriers_)
    if (other->successor == id) other->successor = 0;
}

// The first try after a failure is on another member at once, where there is one.
void WatchHub::lose(After& after, std::uint64_t id, const Failure& failure) {
  const CarrierPtr carrier = find(id);
  if (!carrier) return;
  if (carrier->empty()) return erase(after, id);
  report(*carrier, failure);
  const TimePoint now = BootClock::now();
  if (carrier->asked == 0 && carrier->opened_at + core_.tuning().watch_gather < now) works();
  if (failure.member_at_fault) core_.endpoints().bad(carrier->endpoint, "a watch stream failed", carrier->opened_at);
  failed_ |= std::uint64_t{1} << carrier->endpoint;
  // Streams that end together are one failure.
  if (!core_.endpoints().any_untried(failed_) && now >= not_before_) not_before_ = now + backoff_.next();
  erase(after, id);
  std::map<std::uint64_t, const WatchCore*> unseated;
  for (auto& [watch, seat] : seats_) {
    if (seat.carrier != id && seat.asked != id) continue;
    if (seat.carrier == id) seat.carrier = 0;
    if (seat.asked == id) seat.asked = 0;
    if (seat.carrier == 0 && seat.asked == 0) unseated.emplace(seat.number, watch);
  }
  for (const auto& [number, watch] : unseated) waiting_.push_back(watch);
  if (!waiting_.empty()) open_later({});
  check_later();
}

void WatchHub::works() {
  backoff_.reset();
  failed_ = 0;
}

std::vector<WatchHub::Carrier*> WatchHub::small() const {
  std::vector<Carrier*> found;
  for (const auto& [id, carrier] : carriers_)
    if (carrier->carried + carrier->asked < kWatchesFull) found.push_back(carrier.get());
  std::sort(found.begin(), found.end(), [](const Carrier* a, const Carrier* b) { return a->carried < b->carried; });
  return found;
}

bool WatchHub::movable(const Carrier& carrier) {
  return carrier.asked == 0 && carrier.successor == 0 && carrier.carried > 0;
}

bool WatchHub::is_wasteful(const Carrier& carrier) {
  return !is_duplex(carrier) && carrier.watches.abandoned() > carrier.carried + kEndedMax;
}

void WatchHub::take_waiting(After& after) {
  std::size_t looked_at = 0;
  while (looked_at < waiting_.size() && after.watches.size() < kWatchesMax) {
    const auto found = seats_.find(waiting_[looked_at++]);
    if (found == seats_.end() || found->second.carrier != 0 || found->second.asked != 0) continue;
    auto watch = found->second.watch.lock();
    if (!watch) continue;
    found->second.asked = last_id_ + 1;  // begin() gives that id
    after.watches.push_back(std::move(watch));
  }
  waiting_.erase(waiting_.begin(), waiting_.begin() + static_cast<std::ptrdiff_t>(looked_at));
}

void WatchHub::move(After& after, Carrier& from) {
  if (after.watches.size() + from.carried > kWatchesMax) return;
  after.from.push_back(&from);
  for (const auto& weak : from.watches.confirmed()) {
    auto watch = weak.lock();
    if (!watch) continue;
    const auto found = seats_.find(watch.get());
    const bool here = found != seats_.end() && found->second.carrier == from.id && found->second.asked == 0;
    if (here) found->second.asked = last_id_ + 1;
    (here ? after.watches : after.held).push_back(std::move(watch));
  }
}

// Asks a new stream to take `after.watches`.
void WatchHub::begin(After& after, bool renewal) {
  if (after.watches.empty()) return;
  Endpoints& endpoints = core_.endpoints();
  if (!endpoints.any_untried(failed_)) failed_ = 0;
  const auto carrier = std::make_shared<Carrier>();
  carrier->id = ++last_id_;
  const std::uint64_t avoided = failed_ | endpoints.failing();
  carrier->endpoint = endpoints.choose(endpoints.any_untried(avoided) ? avoided : failed_);
  carrier->renewal = renewal;
  carrier->known = core_.history().known();
  carrier->open_ended = duplex_.is_usable(carrier->endpoint, BootClock::now());
  for (const auto& watch : after.watches) carrier->watches.request(watch);
  carrier->asked = after.watches.size();
  carrier->opened_at = carrier->heard_at = carrier->progress_at = BootClock::now();
  // One without a progress request gets it when a silent one would.
  if (!renewal) carrier->progress_at -= (kBusyFactor - 1) * core_.tuning().watch_quiet;
  for (Carrier* from : after.from) from->successor = carrier->id;
  carriers_.emplace(carrier->id, carrier);
  after.fresh = carrier;
  check_later();
}

void WatchHub::open_later(std::chrono::nanoseconds delay) {
  if (opening_ != 0) return;
  const TimePoint when = std::max(BootClock::now() + delay, not_before_);
  opening_ = core_.loop().at(when, weak_call(&core_, [](Core& core) { watch_hub(core).open(); }));
}

void WatchHub::open() {
  change([this](After& after) {
    opening_ = 0;
    if (BootClock::now() < not_before_) return open_later({});
    const std::vector<Carrier*> others = small();
    if (others.size() >= 2 * kSmallStreams) return open_later(kShare);
    take_waiting(after);
    if (after.watches.empty()) return;
    if (others.size() >= kSmallStreams) {
      for (Carrier* other : others) {
        if (!movable(*other)) continue;
        if (!after.from.empty() && other->carried > 2 * after.watches.size()) break;
        move(after, *other);
      }
    }
    begin(after, false);
    if (!waiting_.empty()) open_later({});
  });
}

WatchHub::Failure WatchHub::unconfirmed(const Carrier& carrier) const {
  if (carrier.stream && carrier.stream->sent()) return {.cause = kUnconfirmed};
  const bool logging_in = core_.login() != nullptr && core_.login()->needed();
  const Error why = logging_in ? login_timeout(core_, carrier.endpoint) : connect_timeout(core_, carrier.endpoint);
  return {.cause = "could not be opened", .detail = why.message, .member_at_fault = !logging_in};
}

TimePoint WatchHub::answer_by(const Carrier& carrier) const {
  const Endpoints& endpoints = core_.endpoints();
  const bool leaving = carrier.suspect && endpoints.any_untried(endpoints.failing());
  return std::max(carrier.heard_at, carrier.asked_at) +
         (leaving ? core_.tuning().call_quiet : core_.tuning().watch_create) +
         (carrier.renewal ? kProgressDelay : std::chrono::milliseconds(0));
}

TimePoint WatchHub::renew_at(const Carrier& carrier) const {
  const auto quiet = core_.tuning().watch_quiet;
  const TimePoint due = std::min(carrier.heard_at + quiet, carrier.progress_at + kBusyFactor * quiet);
  // Not before its own progress request is answered.
  return carrier.renewal ? std::max(due, carrier.opened_at + kProgressDelay + quiet) : due;
}

// When two small streams, or one with many watches that ended, have lived long enough.
TimePoint WatchHub::gather_at() const {
  const auto age = core_.tuning().watch_gather;
  TimePoint first = kNever;
  TimePoint second = kNever;
  for (const auto& [id, carrier] : carriers_) {
    if (!movable(*carrier)) continue;
    const TimePoint settled = carrier->opened_at + age;
    if (is_wasteful(*carrier)) second = std::min(second, settled);
    if (carrier->carried >= kWatchesFull) continue;
    second = std::min(second, std::max(first, settled));
    first = std::min(first, settled);
  }
  return second;
}

void WatchHub::renew(After& after, TimePoint now) {
  for (const auto& [id, carrier] : carriers_)
    if (movable(*carrier) && renew_at(*carrier) <= now) move(after, *carrier);
  const bool due = !after.from.empty();
  if (!due && gather_at() > now) return;
  const auto age = core_.tuning().watch_gather;
  for (const auto& [id, carrier] : carriers_) {
    const bool wanted =
        (carrier->carried < kWatchesFull || is_wasteful(*carrier)) && (due || carrier->opened_at + age <= now);
    if (wanted && movable(*carrier) && std::ranges::find(after.from, carrier.get()) == after.from.end())
      move(after, *carrier);
  }
  begin(after, true);
}

void WatchHub::check_later() {
  TimePoint next = gather_at();
  for (const auto& [id, carrier] : carriers_)
    if (movable(*carrier)) next = std::min({next, renew_at(*carrier), fail_over_at(*carrier)});
  next = std::max(next, not_before_);
  for (const auto& [id, carrier] : carriers_)
    next = std::min({next, probe_at(*carrier), tidy_at(*carrier), carrier->asked > 0 ? answer_by(*carrier) : kNever});
  if (next == kNever || (checking_ != 0 && checking_at_ <= next)) return;
  if (checking_ != 0) core_.loop().cancel(checking_);
  checking_at_ = next;
  checking_ = core_.loop().at(next, weak_call(&core_, [](Core& core) { watch_hub(core).check(); }));
}

void WatchHub::check() {
  change([this](After& after) {
    checking_ = 0;
    const TimePoint now = BootClock::now();
    std::vector<std::uint64_t> late;
    for (const auto& [id, carrier] : carriers_)
      if (carrier->asked > 0 && answer_by(*carrier) <= now) late.push_back(id);
    for (const std::uint64_t id : late) {
      const CarrierPtr carrier = find(id);
      if (carrier->open_ended) duplex_.pause(carrier->endpoint, now);
      lose(after, id, unconfirmed(*carrier));
    }
    tidy(after, now);
    if (now >= not_before_) fail_over(after, now);
    if (now >= not_before_ && !after.fresh) renew(after, now);
    plan_probes(after, now);
    check_later();
  });
}

void WatchHub::launch(Carrier& carrier, const std::vector<std::shared_ptr<WatchCore>>& watches) {
  StreamRequest request{.path = method::kWatch.path, .heartbeats = true, .open_ended = carrier.open_ended};
  for (const auto& watch : watches) request.head += watch->create_request(carrier.id) + "\n";
  if (carrier.renewal) request.tail = kProgress;
  const auto weak = core_.weak_from_this();
  auto stream = core_.endpoints()
                    .member(carrier.endpoint)
                    ->stream(
                        std::move(request),
                        [weak, id = carrier.id](std::string_view piece) {
                          if (const auto core = weak.lock()) watch_hub(*core).on_data(id, piece);
                        },
                        [weak, id = carrier.id](const HttpReply& reply) {
                          if (const auto core = weak.lock()) watch_hub(*core).on_done(id, reply);
                        });
  if (carrier.renewal) core_.loop().at(after(kProgressDelay), [stream] { stream->finish(); });
  change([&](After& after) {
    if (find(carrier.id)) {
      if (stream->duplex()) duplex_.confirm(carrier.endpoint);  // the response was faster than this thread
      carrier.stream = std::move(stream);
    } else {
      after.cancel.push_back(std::move(stream));
    }
  });
}

}  // namespace conclave::inline v1::internal
