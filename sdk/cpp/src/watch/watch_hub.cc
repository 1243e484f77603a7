#include "watch/watch_hub.h"

#include <utility>

#include "client/probes.h"
#include "codec/method.h"
#include "runtime/weak_call.h"
#include "watch/lag_check.h"
#include "watch/stream_reader.h"
#include "watch/watch_core.h"

namespace conclave::inline v1::internal {

WatchHub& watch_hub(Core& core) {
  WatchHubSlot& slot = core.watches_;
  std::call_once(slot.created, [&] {
    slot.hub = std::make_shared<WatchHub>(core);
    slot.endpoints_changed = [](WatchHub& hub) { hub.endpoints_changed(); };
    core.on_close([hub = slot.hub.get()] { hub->change(std::mem_fn(&StreamPlan::close_empty_streams)); });
  });
  return *slot.hub;
}

// The client's timer is gone by now.
WatchHub::~WatchHub() {
  StreamPlan::Actions actions;
  plan_.close_empty_streams(actions);
  run(actions);
}

void WatchHub::update(const std::shared_ptr<WatchCore>& watch) {
  change([&](StreamPlan& plan, StreamPlan::Actions& actions) { plan.update(actions, watch); });
}

void WatchHub::forget(const WatchCore* watch) {
  change([&](StreamPlan& plan, StreamPlan::Actions& actions) { plan.forget(actions, watch); });
}

TimePoint WatchHub::heard_at(const WatchCore* watch) {
  return with_plan([watch](const StreamPlan& plan) { return plan.heard_at(watch); });
}

std::string WatchHub::last_failure() {
  return with_plan([](StreamPlan& plan) { return plan.failures().last(); });
}

void WatchHub::endpoints_changed() {
  if (core_.endpoints().size() > 1)
    core_.loop().post(weak_call(&core_, [](Core& core) { watch_hub(core).mark_suspects(); }));
}

void WatchHub::mark_suspects() {
  change([](StreamPlan& plan, StreamPlan::Actions& /*unused*/) { plan.mark_suspects(); });
}

// A timer that is too early is left alone, because most changes only postpone what is due.
void WatchHub::set_timer() {
  const TimePoint due = plan_.next_due();
  if (due >= timer_at_) return;
  core_.loop().cancel(timer_);
  timer_at_ = due;
  timer_ = core_.loop().at(std::max(due, BootClock::now()),
                           weak_call(&core_, [](Core& core) { watch_hub(core).on_timer(); }));
}

void WatchHub::on_timer() {
  change([this](StreamPlan& plan, StreamPlan::Actions& actions) CONCLAVE_REQUIRES(mutex_) {
    timer_at_ = kNever;
    plan.run_due(actions);
  });
}

void WatchHub::run(const StreamPlan::Actions& actions) {
  for (const auto& stream : actions.cancel)
    if (stream) stream->cancel();
  for (const std::size_t endpoint : actions.probe) probe(endpoint);
  for (const std::size_t endpoint : endpoint_indexes(actions.check_lag)) {
    check_lag(core_, endpoint, !actions.lagged, [endpoint, sent_at = BootClock::now()](Core& core, bool lags) {
      watch_hub(core).on_lag_check(endpoint, sent_at, lags);
    });
  }
  if (actions.open) open(*actions.open, actions.watches);
}

// Reads only the fields of `carrier` that never change.
void WatchHub::open(const Carrier& carrier, const StreamPlan::Watches& watches) {
  StreamRequest request{.path = method::kWatch.path, .heartbeats = true, .open_ended = carrier.open_ended};
  for (const auto& watch : watches) request.head += watch->create_request(carrier.id) + "\n";
  if (carrier.renewal) request.tail = "{\"progress_request\":{}}\n";
  const auto reader = std::make_shared<StreamReader>(core_, carrier);
  auto stream =
      core_.endpoints()
          .member(carrier.endpoint)
          ->stream(std::move(request),
                   weak_call(&core_, [reader](Core& /*alive*/, std::string_view piece) { reader->on_data(piece); }),
                   weak_call(&core_, [reader](Core& /*alive*/, const HttpReply& reply) { reader->on_done(reply); }));
  if (carrier.renewal) core_.loop().at(after(kProgressDelay), [stream] { stream->finish(); });
  change([&](StreamPlan& plan, StreamPlan::Actions& actions) {
    Carrier* const open = plan.find(carrier.id);
    if (open == nullptr) return actions.cancel.push_back(std::move(stream));
    if (stream->duplex()) plan.duplex().confirm(carrier.endpoint);  // the response was faster than this thread
    open->stream = std::move(stream);
  });
}

void WatchHub::on_lag_check(std::size_t endpoint, TimePoint sent_at, bool lags) {
  bool leave = false;
  change([&](StreamPlan& plan, StreamPlan::Actions& actions) {
    leave = plan.on_lag_check(actions, endpoint, sent_at, lags);
  });
  if (!leave) return;
  // Behind a load balancer, a new connection may reach another member.
  if (core_.endpoints().size() == 1) return core_.endpoints().member(endpoint)->forget_idle();
  core_.endpoints().bad(endpoint, "a linearizable read failed or timed out", sent_at);
}

void WatchHub::probe(std::size_t endpoint) {
  core_.probes().ask(endpoint, core_.tuning().probe, weak_call(&core_, [endpoint](Core& core, Probes::Finding finding) {
                       // A proxy may pass watches and block status requests.
                       if (finding == Probes::Finding::kAnswers || finding == Probes::Finding::kProxyReply) return;
                       core.endpoints().bad(endpoint, Probes::describe(finding));
                       watch_hub(core).mark_suspects();  // no change is signalled if the member was failing already
                     }));
}

}  // namespace conclave::inline v1::internal
