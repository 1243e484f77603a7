#include "member/snapshot_switch.h"

#include <utility>

#include "base/log.h"
#include "member/data/founding.h"

namespace member {
namespace {

constexpr Time kSwitchPoll = std::chrono::milliseconds(10);
constexpr Time kDelayAfterFailedOpen = std::chrono::seconds(2);

}  // namespace

void SnapshotSwitch::begin(SnapshotReceiver::Built built) {
  built_ = std::move(built);
  enter(Phase::kOpen);
}

void SnapshotSwitch::enter(Phase phase) {
  phase_.store(phase);
  wake();
}

Time SnapshotSwitch::step() {
  if (parts_.failure.failed()) return kWhenWoken;
  switch (phase_.exchange(Phase::kWaiting)) {
    case Phase::kWaiting:
      break;
    case Phase::kOpen:
      if (const Status opened = open(); !opened) {
        log_warn("cannot open the store built from a snapshot; it will be fetched again",
                 {{"snapshot", built_.at.name()}, {"error", opened.error().message}});
        resume_at_ = parts_.world.clock.monotonic() + kDelayAfterFailedOpen;
        return close();
      }
      break;
    case Phase::kClose:
      return close();
    case Phase::kResume:
      if (const Time now = parts_.world.clock.monotonic(); now < resume_at_ || !parts_.receiver.discard()) {
        phase_.store(Phase::kResume);
        return now + kSwitchPoll;
      }
      parts_.loop.fetch_failed();  // Raft reports each offer once, and the receiver ignored those during the switch
      break;
  }
  return kWhenWoken;
}

Status SnapshotSwitch::open() {
  TRY_ASSIGN(auto store, store::Store::open(parts_.world.disk, store_options(parts_.options, built_.at), std::nullopt));
  TRY_ASSIGN(members_, apply::Members::parse(built_.membership));
  TRY_ASSIGN(clients_, once::Table::load(*store, parts_.options.client_table_bytes.value_or(once::kTableBytesMax)));
  TRY_ASSIGN(inactive_, IndexedStore::load(std::move(store), parts_.options, leases_));
  parts_.loop.install({.record = {.index = built_.at.index, .term = built_.at.term, .data = built_.membership},
                       .prepare = [this] { return write_current(); },
                       .durable = [this] { parts_.apply.replace_store([this] { publish(); }); }},
                      membership_of(members_.list()), [this] { enter(Phase::kClose); });
  return {};
}

Status SnapshotSwitch::write_current() {
  TRY(put_in_force(parts_.world.disk, parts_.options, built_.at, parts_.active.published().applied_index));
  // Checked after CURRENT is written, so that a restart is refused as well.
  Status allowed = parts_.check_membership(members_);
  if (!allowed) parts_.failure.stop(allowed.error());
  return allowed;
}

void SnapshotSwitch::publish() {
  parts_.applier.replace_store(*inactive_->store, leases_, std::move(clients_),
                               [this] { inactive_ = parts_.active.replace(inactive_); });
  log_info("snapshot installed", {{"snapshot", built_.at.name()}, {"revision", parts_.active.published().revision}});
  published_ = true;
  parts_.installed();
  enter(Phase::kClose);
}

// Freeing a large key index takes long, so the last reference is dropped here and not on an io thread.
Time SnapshotSwitch::close() {
  if (inactive_.use_count() > 1) {
    phase_.store(Phase::kClose);
    return parts_.world.clock.monotonic() + kSwitchPoll;
  }
  inactive_.reset();
  leases_.load({});
  clients_ = {};
  if (std::exchange(published_, false)) {
    if (const Status removed = remove_leftovers(parts_.world.disk, parts_.options, built_.at); !removed) {
      log_warn("cannot remove the previous store; the next start removes it", {{"error", removed.error().message}});
    }
  }
  phase_.store(Phase::kResume);
  return kNow;
}

}  // namespace member
