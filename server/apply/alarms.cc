#include "apply/alarms.h"

#include <google/protobuf/unknown_field_set.h>

#include <algorithm>

namespace apply {

using etcdserverpb::AlarmMember;
using etcdserverpb::AlarmRequest;
using etcdserverpb::AlarmResponse;
using etcdserverpb::AlarmType;

namespace {

constexpr int kAutomaticField = 15;  // of a stored AlarmMember; not in etcd's message, so clients never see it

bool is_stored_as_automatic(const AlarmMember& alarm) {
  const auto& extra = AlarmMember::GetReflection()->GetUnknownFields(alarm);
  for (int i = 0; i < extra.field_count(); ++i) {
    if (extra.field(i).number() == kAutomaticField) return true;
  }
  return false;
}

}  // namespace

bool contains(const std::vector<AlarmMember>& alarms, uint64_t member, AlarmType kind) {
  return std::ranges::any_of(alarms, [&](const auto& one) { return one.memberid() == member && one.alarm() == kind; });
}

Result<Alarms> Alarms::parse(const Bytes& stored) {
  AlarmResponse list;
  if (!list.ParseFromString(stored)) return fail(Code::kDataLoss, "cannot decode the stored alarms");
  Alarms alarms;
  for (const AlarmMember& alarm : list.alarms()) {
    alarms.set_[{alarm.memberid(), alarm.alarm()}] = is_stored_as_automatic(alarm);
  }
  return alarms;
}

Bytes Alarms::serialize() const {
  AlarmResponse list;
  for (const AlarmMember& alarm : this->list()) {
    AlarmMember& stored = *list.add_alarms() = alarm;
    if (!set_.at({alarm.memberid(), alarm.alarm()})) continue;
    AlarmMember::GetReflection()->MutableUnknownFields(&stored)->AddVarint(kAutomaticField, 1);
  }
  return list.SerializeAsString();
}

Result<AlarmResponse> Alarms::apply(const AlarmRequest& request, bool by_server) {
  AlarmResponse response;
  const std::pair<uint64_t, int> alarm(request.memberid(), request.alarm());
  auto answer = [&] {
    response.add_alarms()->set_memberid(alarm.first);
    response.mutable_alarms(0)->set_alarm(request.alarm());
  };
  switch (request.action()) {
    case AlarmRequest::GET:
      for (const AlarmMember& set : list()) {
        if (request.alarm() == etcdserverpb::NONE || set.alarm() == request.alarm()) *response.add_alarms() = set;
      }
      break;
    case AlarmRequest::ACTIVATE:
      if (request.alarm() == etcdserverpb::NONE) break;
      if (!set_.contains(alarm) && set_.size() >= kAlarmsMax)
        return fail(Code::kResourceExhausted, kErrorTooManyAlarms);
      set_.try_emplace(alarm, true).first->second &= by_server;
      answer();
      break;
    case AlarmRequest::DEACTIVATE:
      if (set_.erase(alarm) > 0) answer();
      break;
    default:
      break;  // an action without a name does nothing, as in etcd
  }
  return response;
}

std::vector<AlarmMember> Alarms::list() const {
  std::vector<AlarmMember> all;
  for (const auto& [key, automatic] : set_) {
    const auto& [member, kind] = key;
    AlarmMember& alarm = all.emplace_back();
    alarm.set_memberid(member);
    alarm.set_alarm(static_cast<AlarmType>(kind));
  }
  return all;
}

std::vector<AlarmMember> Alarms::automatic() const {
  std::vector<AlarmMember> all = list();
  std::erase_if(all, [this](const AlarmMember& alarm) { return !set_.at({alarm.memberid(), alarm.alarm()}); });
  return all;
}

bool Alarms::has(int kind) const {
  return std::any_of(set_.begin(), set_.end(), [kind](const auto& alarm) { return alarm.first.second == kind; });
}

}  // namespace apply
