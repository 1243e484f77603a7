#include "client/connection.h"

#include <utility>

#include "client/core.h"
#include "client/login.h"
#include "client/probes.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

namespace {

// With a ping (Tuning::probe) and its confirmation (twice that), an outage is noticed after 4.25 s.
constexpr std::chrono::seconds kPingAfter{2};
// With several endpoints, calls detect a failure in time, and pings would add to the handshakes of a failover.
constexpr std::chrono::seconds kPingOneOfManyAfter{10};
constexpr std::chrono::minutes kDnsWarningInterval{5};

}  // namespace

void Connection::start() {
  core_.loop().at(after(kPingAfter), weak_call(&core_, [](Core& core) { core.connection().monitor(); }));
  if (on_state_) connect();
}

void Connection::connect() {
  if (core_.closed() || connect_called_.exchange(true) || core_.endpoints().heard_at() != TimePoint{}) return;
  for (const std::size_t i : endpoint_indexes(core_.endpoints().active())) look_at(i);
}

ConnectionState Connection::state() const {
  if (core_.closed()) return ConnectionState::kClosed;
  if (core_.endpoints().connected())
    return core_.endpoints().failing() == 0 ? ConnectionState::kConnected : ConnectionState::kDegraded;
  return cached_views_ > 0 ? ConnectionState::kServingFromCache : ConnectionState::kConnecting;
}

void Connection::changed() {
  look_later();
  if (!on_state_) return;
  queue_->post(weak_call(&core_, [](Core& core) { core.connection().tell(); }));
}

void Connection::tell() {
  const ConnectionState now = state();
  if (now == std::exchange(told_, now)) return;
  on_state_(now, why(now));
}

std::string Connection::why(ConnectionState state) const {
  if (state == ConnectionState::kConnected) return "all members in use are responding";
  if (state == ConnectionState::kClosed) return Core::closed_error().message;
  std::string text = "unreachable or without a leader:";
  for (const std::size_t i : endpoint_indexes(core_.endpoints().failing()))
    text += ' ' + core_.endpoints().with_dns_problem(i, core_.endpoints().url(i));
  return text;
}

void Connection::look_later() {
  if (core_.closed() || core_.endpoints().failing() == 0 || looking_.exchange(true)) return;
  core_.loop().at(after(core_.tuning().member_check), [weak = core_.weak_from_this()] {
    const auto core = weak.lock();
    if (!core) return;
    Connection& self = core->connection();
    if (!core->endpoints().backlogged()) {
      for (const std::size_t i : endpoint_indexes(core->endpoints().failing())) self.look_at(i);
    }
    self.looking_ = false;
    self.look_later();
  });
}

// A member that has not failed yet gets a second chance, because the first connection needs a lookup and a handshake.
void Connection::look_at(std::size_t member, bool again) {
  const auto limit = core_.tuning().probe * (again ? 2 : 1);
  const TimePoint since = BootClock::now();
  core_.probes().ask(member, limit, [weak = core_.weak_from_this(), member, again, since](Probes::Finding finding) {
    const auto core = weak.lock();
    if (!core) return;
    if (finding == Probes::Finding::kAnswers) {
      core->endpoints().recovered(member);
    } else if (finding == Probes::Finding::kSilent && !again &&
               (core->endpoints().failing() & endpoint_bit(member)) == 0) {
      core->connection().look_at(member, true);
    } else {
      core->endpoints().bad(member, Probes::describe(finding), since);
    }
  });
}

void Connection::unanswered(std::size_t member, TimePoint sent_at) {
  if (core_.closed()) return;
  core_.endpoints().unanswered(member, sent_at, core_.tuning().unresponsive());
  if ((probe_planned_.fetch_or(endpoint_bit(member)) & endpoint_bit(member)) != 0) return;
  core_.loop().at(sent_at + core_.tuning().call_quiet, weak_call(&core_, [member, sent_at](Core& core) {
                    core.connection().probe_if_silent(member, sent_at);
                  }));
}

void Connection::suspect(std::size_t member, TimePoint since, bool sent, BootClock::duration timeout,
                         const Probes::Then& then) {
  const auto rank = weak_call(&core_, [member, since, then](Core& core, Probes::Finding finding) {
    if (finding == Probes::Finding::kSilent) {
      core.endpoints().member(member)->forget_idle();  // perhaps only the connections are dead
      core.endpoints().bad(member, kStoppedResponding, since);
    }
    if (finding == Probes::Finding::kNoLeader) core.endpoints().bad(member, Probes::describe(finding), since);
    then(finding);
  });
  if (sent || (core_.login() != nullptr && core_.login()->needed())) {  // or it is waiting for a token
    core_.probes().ask(member, std::chrono::ceil<std::chrono::milliseconds>(timeout), rank);
  } else if (BootClock::now() >= since + core_.tuning().unresponsive()) {
    rank(Probes::Finding::kSilent);
  }
}

void Connection::probe_if_silent(std::size_t member, TimePoint since) {
  probe_planned_ &= ~endpoint_bit(member);
  if (core_.endpoints().responded_at(member) > since) return;
  // Behind a load balancer, a new connection may reach another member.
  if (core_.endpoints().size() == 1) core_.endpoints().member(member)->forget_idle();
  suspect(member, since, true, core_.tuning().probe, [](Probes::Finding /*ranked*/) {});
}

void Connection::monitor() {
  if (core_.closed()) return;
  Endpoints& endpoints = core_.endpoints();
  const TimePoint due = endpoints.heard_at() + (endpoints.size() == 1 ? kPingAfter : kPingOneOfManyAfter);
  const bool silent = due <= BootClock::now();
  core_.loop().at(silent ? after(kPingAfter) : std::min(due, after(kPingAfter)),
                  weak_call(&core_, [](Core& core) { core.connection().monitor(); }));
  if (endpoints.heard_at() == TimePoint{}) return;  // never connected
  const std::size_t member = endpoints.choose(0);
  if (endpoints.connected()) log_dns_problem(member);
  if (!silent || endpoints.backlogged()) return;
  core_.probes().ping(member, core_.tuning().probe, weak_call(&core_, [member](Core& core, Probes::Finding finding) {
                        core.connection().on_ping(member, finding);
                      }));
}

void Connection::on_ping(std::size_t member, Probes::Finding pinged) {
  const bool failing = (core_.endpoints().failing() & endpoint_bit(member)) != 0;
  if (pinged == Probes::Finding::kAnswers) {
    if (failing) look_at(member);
    return;
  }
  if (pinged == Probes::Finding::kSilent)
    core_.endpoints().member(member)->forget_idle();  // perhaps only the connections are dead
  if (failing) return;
  const auto confirm = [member, since = BootClock::now()](Core& core, Probes::Finding finding) {
    if (finding == Probes::Finding::kNoLeader) core.endpoints().bad(member, Probes::describe(finding), since);
    if (finding == Probes::Finding::kSilent && core.endpoints().heard_at() < since)
      core.endpoints().bad(member, Probes::describe(finding));
  };
  core_.probes().ask(member, 2 * core_.tuning().probe, weak_call(&core_, confirm));
}

// While the last known address works, no failure would report the problem.
void Connection::log_dns_problem(std::size_t member) {
  std::string problem = core_.endpoints().member(member)->dns_problem();
  if (problem.empty() || BootClock::now() < next_dns_warning_) return;
  next_dns_warning_ = after(kDnsWarningInterval);
  core_.log(LogLevel::kWarning, std::move(problem));
}

std::shared_ptr<void> Connection::serving_from_cache() {
  ++cached_views_;
  changed();
  return {nullptr, [weak = core_.weak_from_this()](std::nullptr_t) {
            const auto core = weak.lock();
            if (!core) return;
            --core->connection().cached_views_;
            core->connection().changed();
          }};
}

void Connection::end() { queue_->close(); }

}  // namespace conclave::inline v1::internal
