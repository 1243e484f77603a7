#include "client/connection.h"

#include <utility>

#include "client/core.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

void Connection::start() {
  if (!on_state_) return;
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
  for (const std::size_t i : endpoint_indexes(core_.endpoints().failing())) text += ' ' + core_.endpoints().url(i);
  return text;
}

void Connection::look_later() {
  if (core_.closed() || core_.endpoints().failing() == 0 || looking_.exchange(true)) return;
  core_.loop().at(after(core_.tuning().member_check), [weak = core_.weak_from_this()] {
    const auto core = weak.lock();
    if (!core) return;
    Connection& self = core->connection();
    for (const std::size_t i : endpoint_indexes(core->endpoints().failing())) self.look_at(i);
    self.looking_ = false;
    self.look_later();
  });
}

void Connection::look_at(std::size_t member) {
  core_.probes().ask(member, core_.tuning().probe, [weak = core_.weak_from_this(), member](Probes::Finding finding) {
    const auto core = weak.lock();
    if (!core) return;
    if (finding == Probes::Finding::kAnswers) {
      core->endpoints().recovered(member);
    } else {
      core->endpoints().bad(member, Probes::describe(finding));
    }
  });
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
