#include "watch/stream_plan.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "client/calls/attempt_failure.h"
#include "client/login.h"
#include "watch/lag_check.h"
#include "watch/watch_core.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::chrono::milliseconds kShare{
    20};  // with kSmallStreams streams, new watches wait this long for each other

StreamFailure unconfirmed(Core& core, const Carrier& carrier) {
  if (carrier.stream && carrier.stream->sent()) {
    return {.cause =
                "was not confirmed in time: the member is unresponsive, or a proxy buffers the response (nginx: set "
                "\"proxy_buffering off\")"};
  }
  const bool logging_in = core.login() != nullptr && core.login()->needed();
  const Error why = logging_in ? login_timeout(core, carrier.endpoint) : connect_timeout(core, carrier.endpoint);
  return {.cause = "could not be opened", .detail = why.message, .member_at_fault = !logging_in};
}

}  // namespace

void StreamPlan::update(Actions& actions, const std::shared_ptr<WatchCore>& watch) {
  const WatchCore::Wish wish = watch->wish();
  // Without an assignment, the watch is waiting for a stream that was requested just as it left, and will not take it.
  if (wish == WatchCore::Wish::kStay && assignments_.contains(watch.get())) return;
  forget(actions, watch.get());
  if (wish == WatchCore::Wish::kLeave) return;
  Assignment& assignment = assignments_[watch.get()] = {.watch = watch, .number = ++last_assignment_};
  if (add_to_running_stream(watch, assignment)) return;
  waiting_.push_back(watch.get());
  open_later(small_streams().size() < kSmallStreams ? std::chrono::milliseconds(0) : kShare);
}

void StreamPlan::forget(Actions& actions, const WatchCore* watch) {
  if (auto assignment = assignments_.extract(watch)) leave(actions, assignment.mapped());
}

TimePoint StreamPlan::heard_at(const WatchCore* watch) const {
  const auto found = assignments_.find(watch);
  const Carrier* carrier = found == assignments_.end() ? nullptr : find(found->second.carrier);
  return carrier != nullptr ? carrier->heard_at : TimePoint{};
}

// Only a member that is known to be Conclave is asked early: etcd 3.4 would respond before the watch has caught up.
void StreamPlan::request_progress(const WatchCore* watch) {
  const auto found = assignments_.find(watch);
  Carrier* const carrier = found == assignments_.end() ? nullptr : find(found->second.carrier);
  if (carrier == nullptr || !duplex_.is_usable(carrier->endpoint, BootClock::now())) return;
  const bool in_flight = carrier->renewal && carrier->progress_at == carrier->opened_at;
  if (!in_flight) carrier->progress_wanted = true;
}

Carrier* StreamPlan::find(std::uint64_t id) const {
  const auto found = carriers_.find(id);
  return found == carriers_.end() ? nullptr : found->second.get();
}

std::vector<Carrier*> StreamPlan::carriers_where(const std::function<bool(const Carrier&)>& wanted) const {
  std::vector<Carrier*> found;
  for (const auto& [id, carrier] : carriers_)
    if (wanted(*carrier)) found.push_back(carrier.get());
  return found;
}

std::vector<Carrier*> StreamPlan::small_streams() const {
  auto found = carriers_where([](const Carrier& carrier) { return carrier.carried + carrier.asked < kWatchesFull; });
  std::ranges::stable_sort(found, {}, &Carrier::carried);
  return found;
}

bool StreamPlan::accepts_watches(const Carrier& carrier) const {
  return carrier.has_room(BootClock::now()) && !core_.closed() && carrier.endpoint == core_.endpoints().choose(0) &&
         carrier.known.epoch == core_.history().epoch();
}

// Only for a watch that no stream knows yet, because a watch tells its requests apart by their stream.
bool StreamPlan::add_to_running_stream(const std::shared_ptr<WatchCore>& watch, Assignment& assignment) {
  if (watch->was_requested()) return false;
  const auto found = std::ranges::find_if(carriers_, [this](const auto& one) { return accepts_watches(*one.second); });
  if (found == carriers_.end()) return false;
  Carrier& carrier = *found->second;
  const TimePoint now = BootClock::now();
  if (carrier.empty()) carrier.progress_at = now;  // no watch is unsynced
  if (carrier.asked++ == 0) carrier.asked_at = now;
  assignment.asked = carrier.id;
  carrier.watches.request(watch);
  carrier.cancel_at = kNever;
  carrier.stream->send(carrier.watches.take_cancel_requests() + watch->create_request(carrier.id) + "\n");
  return true;
}

void StreamPlan::leave(Actions& actions, Assignment& assignment) {
  if (Carrier* const carrier = find(assignment.carrier)) {
    --carrier->carried;
    carrier->abandon(assignment.watch_id);
  }
  if (Carrier* const asked = find(assignment.asked)) --asked->asked;
  for (const std::uint64_t id : {assignment.carrier, assignment.asked})
    if (const Carrier* const one = find(id)) close_if_empty(actions, *one);
}

void StreamPlan::close_if_empty(Actions& actions, const Carrier& carrier) {
  if (!carrier.empty()) return;
  const auto is_alternative = [&](const auto& other) {
    return other.first != carrier.id && accepts_watches(*other.second);
  };
  if (!accepts_watches(carrier) || std::ranges::any_of(carriers_, is_alternative)) erase(actions, carrier.id);
}

void StreamPlan::close_empty_streams(Actions& actions) {
  for (const Carrier* carrier : carriers_where(&Carrier::empty)) erase(actions, carrier->id);
}

void StreamPlan::erase(Actions& actions, std::uint64_t id) {
  actions.cancel.push_back(carriers_.extract(id).mapped()->stream);
  for (const auto& [other_id, other] : carriers_)
    if (other->successor == id) other->successor = 0;
}

std::optional<std::shared_ptr<WatchCore>> StreamPlan::confirm(Actions& actions, Carrier& carrier,
                                                              std::int64_t watch_id) {
  const auto requested = carrier.watches.confirm(watch_id);
  if (!requested) return std::nullopt;
  auto watch = actions.held.emplace_back(requested->lock());
  const auto found = assignments_.find(watch.get());
  if (found == assignments_.end() || found->second.asked != carrier.id) {
    carrier.abandon(watch_id);
    return nullptr;
  }
  carrier.suspect = false;
  const TimePoint lag_check_at = watch && watch->member_lags() ? after(kProgressDelay) : after(kLagCheckInterval);
  lag_check_at_ = std::min(lag_check_at_, std::max(lag_check_at, lag_check_ends_at_));
  failures_.report_recovery(carrier.endpoint);
  --carrier.asked;
  ++carrier.carried;
  found->second.asked = 0;
  Carrier* const before = find(std::exchange(found->second.carrier, carrier.id));
  const std::int64_t id_before = std::exchange(found->second.watch_id, watch_id);
  if (before != nullptr) {
    --before->carried;
    before->abandon(id_before);
    if (before->empty()) erase(actions, before->id);
  }
  return watch;
}

void StreamPlan::lose(Actions& actions, std::uint64_t id, const StreamFailure& failure) {
  const Carrier* const carrier = find(id);
  if (carrier == nullptr) return;
  if (carrier->empty()) return erase(actions, id);
  failures_.report(carrier->endpoint, failure);
  if (carrier->asked == 0 && carrier->opened_at + core_.tuning().watch_gather < BootClock::now()) failures_.reset();
  if (failure.member_at_fault) core_.endpoints().bad(carrier->endpoint, "a watch stream failed", carrier->opened_at);
  failures_.avoid(carrier->endpoint);
  erase(actions, id);
  std::map<std::uint64_t, const WatchCore*> unassigned;
  for (auto& [watch, assignment] : assignments_) {
    if (assignment.carrier != id && assignment.asked != id) continue;
    if (assignment.carrier == id) assignment.carrier = 0;
    if (assignment.asked == id) assignment.asked = 0;
    if (assignment.carrier == 0 && assignment.asked == 0) unassigned.emplace(assignment.number, watch);
  }
  for (const auto& [number, watch] : unassigned) waiting_.push_back(watch);
  if (!waiting_.empty()) open_later({});
}

void StreamPlan::mark_suspects() {
  const Endpoints::Ranking members = core_.endpoints().ranking();
  const std::uint64_t failing = members.active & ~members.healthy;
  for (const auto& [id, carrier] : carriers_) {
    if ((failing & endpoint_bit(carrier->endpoint)) != 0) {
      carrier->suspect = true;
    } else if (carrier->endpoint != members.in_use && (failing & endpoint_bit(members.in_use)) == 0) {
      carrier->must_move = true;
    }
  }
}

bool StreamPlan::on_lag_check(Actions& actions, std::size_t endpoint, TimePoint sent_at, bool lags) {
  const auto carriers = carriers_where([&](const Carrier& one) { return one.endpoint == endpoint && one.carried > 0; });
  // A large message can fill a slow link, and would start again on another stream.
  const TimePoint since = std::min(sent_at, BootClock::now() - kLagMax);  // a refusal ends the check sooner
  const auto is_transferring = [since](const Carrier* carrier) { return carrier->transfer_at > since; };
  if (carriers.empty() || (lags && std::ranges::any_of(carriers, is_transferring))) return false;
  const bool lagged = std::exchange(failed_lag_checks_, lags ? failed_lag_checks_ + 1 : 0) > 0;
  const bool moves = std::has_single_bit(failed_lag_checks_);  // new streams add load if all members are behind
  if (lags && !moves) lag_check_at_ = lag_check_ends_at_;
  for (Carrier* carrier : carriers) {
    if (moves) carrier->must_move = true;
    for (const auto& weak : carrier->watches.confirmed())
      if (const auto& watch = actions.held.emplace_back(weak.lock())) watch->on_lag_check(sent_at, lags);
  }
  if (lagged != lags) {
    core_.log(lags ? LogLevel::kWarning : LogLevel::kInfo,
              "watch stream to " + core_.endpoints().url(endpoint) +
                  (lags ? " may be missing changes: a linearizable read failed or timed out" : " is up to date"));
  }
  return moves;
}

void StreamPlan::open_later(std::chrono::nanoseconds delay) {
  if (open_at_ == kNever) open_at_ = BootClock::now() + delay;
}

void StreamPlan::open_for_waiting(Actions& actions) {
  open_at_ = kNever;
  const std::vector<Carrier*> others = small_streams();
  if (others.size() >= 2 * kSmallStreams) return open_later(kShare);
  auto next = waiting_.begin();
  for (; next != waiting_.end() && actions.watches.size() < kWatchesMax; ++next) {
    const auto found = assignments_.find(*next);
    if (found == assignments_.end() || found->second.carrier != 0 || found->second.asked != 0) continue;
    auto watch = found->second.watch.lock();
    if (!watch) continue;
    found->second.asked = last_id_ + 1;
    actions.watches.push_back(std::move(watch));
  }
  waiting_.erase(waiting_.begin(), next);
  const std::size_t new_watches = actions.watches.size();
  if (new_watches == 0) return;
  for (Carrier* other : others.size() >= kSmallStreams ? others : std::vector<Carrier*>()) {
    if (!other->movable()) continue;
    if (actions.watches.size() > new_watches && other->carried > 2 * actions.watches.size()) break;
    move(actions, *other);
  }
  begin(actions, false);
  if (!waiting_.empty()) open_later({});
}

void StreamPlan::move(Actions& actions, Carrier& from) {
  const std::size_t earlier = actions.watches.size();
  if (earlier + from.carried > kWatchesMax) return;
  for (const auto& weak : from.watches.confirmed()) {
    auto watch = weak.lock();
    const auto found = assignments_.find(watch.get());
    const bool here = found != assignments_.end() && found->second.carrier == from.id && found->second.asked == 0;
    if (here) found->second.asked = last_id_ + 1;
    (here ? actions.watches : actions.held).push_back(std::move(watch));
  }
  if (actions.watches.size() > earlier) from.successor = last_id_ + 1;
}

Carrier* StreamPlan::begin(Actions& actions, bool renewal) {
  if (actions.watches.empty()) return nullptr;
  const std::size_t endpoint = failures_.choose_endpoint();
  const auto carrier = std::make_shared<Carrier>(Carrier{.tuning = core_.tuning(),
                                                         .id = ++last_id_,
                                                         .endpoint = endpoint,
                                                         .renewal = renewal,
                                                         .open_ended = duplex_.is_usable(endpoint, BootClock::now()),
                                                         .known = core_.history().known(),
                                                         .asked = actions.watches.size()});
  for (const auto& watch : actions.watches) carrier->watches.request(watch);
  // Without a progress request of its own, it is renewed when a silent stream would be.
  if (!renewal) carrier->progress_at -= (Carrier::kBusyFactor - 1) * core_.tuning().watch_quiet;
  carriers_.emplace(carrier->id, carrier);
  actions.open = carrier;
  return carrier.get();
}

TimePoint StreamPlan::confirm_by(const Carrier& carrier) const {
  return carrier.confirm_by(carrier.suspect && core_.endpoints().any_untried(core_.endpoints().failing()));
}

TimePoint StreamPlan::probe_at(const Carrier& carrier) const {
  return core_.endpoints().size() == 1 ? kNever : carrier.probe_at();
}

// When two small streams, or one wasteful stream, have lived long enough.
TimePoint StreamPlan::merge_at() const {
  TimePoint first = kNever;
  TimePoint second = kNever;
  for (const auto& [id, carrier] : carriers_) {
    if (!carrier->movable()) continue;
    const TimePoint settled = carrier->opened_at + core_.tuning().watch_gather;
    if (carrier->wasteful()) second = std::min(second, settled);
    if (carrier->carried >= kWatchesFull) continue;
    second = std::min(second, std::max(first, settled));
    first = std::min(first, settled);
  }
  return second;
}

TimePoint StreamPlan::next_due() const {
  TimePoint next = std::min(open_at_, merge_at());
  for (const auto& [id, carrier] : carriers_)
    if (carrier->movable()) next = std::min({next, carrier->renew_at(), carrier->fail_over_at()});
  next = std::min(std::max(next, failures_.not_before()), lag_check_at_);
  for (const auto& [id, carrier] : carriers_)
    next = std::min({next, probe_at(*carrier), carrier->tidy_at(), confirm_by(*carrier)});
  return next;
}

// Opens at most one stream. Whatever else needs one stays due.
void StreamPlan::run_due(Actions& actions) {
  const TimePoint now = BootClock::now();
  drop_unconfirmed(actions);
  for (Carrier* carrier : carriers_where([now](const Carrier& one) { return one.tidy_at() <= now; })) {
    carrier->cancel_at = kNever;
    if (carrier->duplex()) carrier->stream->send(carrier->watches.take_cancel_requests());
    close_if_empty(actions, *carrier);
  }
  if (now >= failures_.not_before()) {
    if (open_at_ <= now) open_for_waiting(actions);
    if (!actions.open) fail_over(actions);
    if (!actions.open) renew(actions);
  }
  for (const auto& [id, carrier] : carriers_) {  // one probe covers all streams of a member
    if (probe_at(*carrier) > now) continue;
    actions.probe.push_back(carrier->endpoint);
    for (const auto& [other_id, other] : carriers_)
      if (other->endpoint == carrier->endpoint) other->probed_at = now;
  }
  if (lag_check_at_ > now) return;
  for (const auto& [id, carrier] : carriers_)
    if (carrier->carried > 0) actions.check_lag |= endpoint_bit(carrier->endpoint);
  actions.lagged = failed_lag_checks_ > 0;
  lag_check_at_ = actions.check_lag == 0 ? kNever : now + kLagCheckInterval;
  lag_check_ends_at_ = now + kLagMax;
}

void StreamPlan::drop_unconfirmed(Actions& actions) {
  const TimePoint now = BootClock::now();
  for (const Carrier* late : carriers_where([&](const Carrier& carrier) { return confirm_by(carrier) <= now; })) {
    if (late->open_ended) duplex_.pause(late->endpoint, now);
    lose(actions, late->id, unconfirmed(core_, *late));
  }
}

// Repeated moves must not postpone the next progress request.
void StreamPlan::fail_over(Actions& actions) {
  const TimePoint now = BootClock::now();
  TimePoint progress_at = kNever;
  for (Carrier* carrier : carriers_where([now](const Carrier& one) { return one.fail_over_at() <= now; })) {
    failures_.report(
        carrier->endpoint,
        {.cause = carrier->suspect ? "is being moved: a request to the member failed, or the member has no leader"
                                   : "is being reopened: its heartbeats stopped"});
    move(actions, *carrier);
    if (carrier->successor != 0) progress_at = std::min(progress_at, carrier->progress_at);
  }
  if (Carrier* const next = begin(actions, false)) next->progress_at = std::min(next->progress_at, progress_at);
}

void StreamPlan::renew(Actions& actions) {
  const TimePoint now = BootClock::now();
  for (const auto& [id, carrier] : carriers_)
    if (carrier->movable() && carrier->renew_at() <= now) move(actions, *carrier);
  const bool due = !actions.watches.empty();
  if (!due && merge_at() > now) return;
  for (const auto& [id, carrier] : carriers_) {
    const bool settled = due || carrier->opened_at + core_.tuning().watch_gather <= now;
    if (settled && carrier->movable() && (carrier->carried < kWatchesFull || carrier->wasteful()))
      move(actions, *carrier);
  }
  begin(actions, true);
}

}  // namespace conclave::inline v1::internal
