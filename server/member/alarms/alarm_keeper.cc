// Alarms that the server raises and clears itself, and how clients see them.
#include <algorithm>
#include <set>

#include "base/log.h"
#include "member/member_of.h"

namespace member {
namespace {

// Keeps the alarms of the `wanted` kind (NONE: all), under the kinds that clients know.
void present_alarms(etcdserverpb::AlarmResponse& response, etcdserverpb::AlarmType wanted) {
  std::set<std::pair<uint64_t, etcdserverpb::AlarmType>> shown;
  for (const auto& alarm : response.alarms()) shown.emplace(alarm.memberid(), apply::public_kind(alarm.alarm()));
  response.clear_alarms();
  for (const auto& [id, kind] : shown) {
    if (wanted != etcdserverpb::NONE && kind != wanted) continue;
    auto& alarm = *response.add_alarms();
    alarm.set_memberid(id);
    alarm.set_alarm(kind);
  }
}

}  // namespace

void MemberOf::add_alarm_metrics(metrics::Registry& metrics) {
  for (const auto kind : {etcdserverpb::NOSPACE, etcdserverpb::CORRUPT}) {
    const auto active = [this, kind] {
      const auto matches = [kind](const auto& alarm) { return apply::public_kind(alarm.alarm()) == kind; };
      return std::ranges::any_of(alarms(), matches) ? 1.0 : 0.0;
    };
    metrics.gauge("conclave_alarm_active", "1 if this alarm is active for any member.", active,
                  {{"alarm", etcdserverpb::AlarmType_Name(kind)}});
  }
  metrics.gauge("conclave_member_diverged", "1 if this member's data differs from the majority's.",
                [this] { return hash_check_->is_diverged() ? 1.0 : 0.0; });
  metrics.gauge("conclave_hash_check_verified_index",
                "The last log index at which a majority had this member's incremental hash.",
                [this] { return static_cast<double>(hash_check_->integrity().verified_index); });
  metrics.gauge("conclave_hash_check_verified_revision",
                "The last revision at which a majority had this member's hash of all rows.",
                [this] { return static_cast<double>(hash_check_->integrity().verified_revision); });
}

void MemberOf::set_alarm(bool active, uint64_t member, etcdserverpb::AlarmType kind, Done done) {
  conclavepb::Entry command;
  command.set_internal(true);
  auto& request = *command.mutable_alarm();
  request.set_action(active ? etcdserverpb::AlarmRequest::ACTIVATE : etcdserverpb::AlarmRequest::DEACTIVATE);
  request.set_memberid(member);
  request.set_alarm(kind);
  propose_entry(std::move(command), std::move(done), {});
}

void MemberOf::propose_client_alarm(conclavepb::Entry command, Done done, Wanted wanted) {
  etcdserverpb::AlarmRequest& request = *command.mutable_alarm();
  const etcdserverpb::AlarmType kind = request.alarm();
  if (kind == apply::kDivergedAlarm) {
    return done(::fail(Code::kInvalidArgument, "etcdserver: this alarm type is reserved; use CORRUPT"));
  }
  if (kind == etcdserverpb::CORRUPT && request.action() == etcdserverpb::AlarmRequest::GET) {
    request.set_alarm(etcdserverpb::NONE);
  } else if (kind == etcdserverpb::CORRUPT && request.action() == etcdserverpb::AlarmRequest::DEACTIVATE) {
    const auto active = alarms();
    const uint64_t id = request.memberid();
    if (!apply::contains(active, id, kind) && apply::contains(active, id, apply::kDivergedAlarm)) {
      request.set_alarm(apply::kDivergedAlarm);
    }
  }
  const auto present = [kind, done = std::move(done)](Result<apply::Message> response) {
    if (response) present_alarms(static_cast<etcdserverpb::AlarmResponse&>(**response), kind);
    done(std::move(response));
  };
  propose_entry(std::move(command), present, std::move(wanted));
}

void MemberOf::watch_diverged_members() {
  std::vector<uint64_t> diverged;
  for (const auto& alarm : alarms()) {
    if (alarm.alarm() == apply::kDivergedAlarm) diverged.push_back(alarm.memberid());
  }
  if (std::exchange(diverged_members_, diverged) != diverged) hash_check_->wake();
}

// On every member, because the leader may run a release that does not clear alarms.
void MemberOf::clear_alarms_of_removed_members() {
  const auto automatic = applier_->automatic_alarms();
  for (const auto& alarm : alarms()) {
    const uint64_t id = alarm.memberid();
    if (alarm.alarm() != apply::kDivergedAlarm && !apply::contains(automatic, id, alarm.alarm())) continue;
    if (!std::ranges::binary_search(applier_->removed_members(), id) || changing_alarm_.exchange(true)) continue;
    const std::string name = etcdserverpb::AlarmType_Name(apply::public_kind(alarm.alarm()));
    set_alarm(false, id, alarm.alarm(), [this, id, name](const Result<apply::Message>& cleared) {
      if (cleared) log_info("cleared the alarm of a removed member", {{"member_id", hex_text(id)}, {"alarm", name}});
      changing_alarm_ = false;
    });
  }
}

}  // namespace member
