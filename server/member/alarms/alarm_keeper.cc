#include "member/alarms/alarm_keeper.h"

#include <algorithm>
#include <set>

#include "base/log.h"
#include "base/text.h"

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

void AlarmKeeper::set(bool active, uint64_t member, Kind kind, Done done) {
  conclavepb::Entry command;
  command.set_internal(true);
  auto& request = *command.mutable_alarm();
  request.set_action(active ? etcdserverpb::AlarmRequest::ACTIVATE : etcdserverpb::AlarmRequest::DEACTIVATE);
  request.set_memberid(member);
  request.set_alarm(kind);
  propose_(std::move(command), std::move(done), {});
}

void AlarmKeeper::change(bool active, uint64_t member, Kind kind, std::function<void()> on_success) {
  if (changing_.exchange(true)) return;
  set(active, member, kind, [this, on_success = std::move(on_success)](const Result<apply::Message>& changed) {
    if (changed) on_success();
    changing_ = false;
  });
}

void AlarmKeeper::propose_for_client(conclavepb::Entry command, Done done, Wanted wanted) {
  etcdserverpb::AlarmRequest& request = *command.mutable_alarm();
  const etcdserverpb::AlarmType kind = request.alarm();
  if (kind == apply::kDivergedAlarm) {
    return done(::fail(Code::kInvalidArgument, "etcdserver: this alarm type is reserved; use CORRUPT"));
  }
  if (kind == etcdserverpb::CORRUPT && request.action() == etcdserverpb::AlarmRequest::GET) {
    request.set_alarm(etcdserverpb::NONE);
  } else if (kind == etcdserverpb::CORRUPT && request.action() == etcdserverpb::AlarmRequest::DEACTIVATE) {
    const auto active = applier_.alarms();
    const uint64_t id = request.memberid();
    if (!apply::contains(active, id, kind) && apply::contains(active, id, apply::kDivergedAlarm)) {
      request.set_alarm(apply::kDivergedAlarm);
    }
  }
  const auto present = [kind, done = std::move(done)](Result<apply::Message> response) {
    if (response) present_alarms(static_cast<etcdserverpb::AlarmResponse&>(**response), kind);
    done(std::move(response));
  };
  propose_(std::move(command), present, std::move(wanted));
}

bool AlarmKeeper::diverged_members_changed() {
  std::vector<uint64_t> diverged;
  for (const auto& alarm : applier_.alarms()) {
    if (alarm.alarm() == apply::kDivergedAlarm) diverged.push_back(alarm.memberid());
  }
  return std::exchange(diverged_members_, diverged) != diverged;
}

// On every member, because the leader may run a release that does not clear alarms.
void AlarmKeeper::clear_for_removed_members() {
  const auto automatic = applier_.automatic_alarms();
  for (const auto& alarm : applier_.alarms()) {
    const uint64_t id = alarm.memberid();
    if (alarm.alarm() != apply::kDivergedAlarm && !apply::contains(automatic, id, alarm.alarm())) continue;
    if (!std::ranges::binary_search(applier_.removed_members(), id)) continue;
    const std::string name = etcdserverpb::AlarmType_Name(apply::public_kind(alarm.alarm()));
    change(false, id, alarm.alarm(), [id, name] {
      log_info("cleared the alarm of a removed member", {{"member_id", hex_text(id)}, {"alarm", name}});
    });
  }
}

}  // namespace member
