#include "discovery/instance_table.h"

#include <algorithm>
#include <utility>

#include "client/proxy_reply.h"

namespace conclave::inline v1::internal {

namespace {
constexpr std::size_t kToldMax = 1000;  // unreadable keys that are told of
// The shortest TTL. A write and its expiry arrive closer together only when missed events are replayed.
constexpr std::chrono::seconds kReplayedWithin{1};
}  // namespace

InstanceTable::InstanceTable(std::string service, ExpiryProtection protection)
    : service_(std::move(service)), protection_(protection) {}

void InstanceTable::complain(const std::string& key, const Error& error) {
  if (told_.size() < kToldMax && told_.insert(key).second)
    complaints_.push_back(printable_excerpt(key) + ": skipping an invalid record: " + printable_excerpt(error.message));
}

std::vector<std::string> InstanceTable::take_complaints() { return std::exchange(complaints_, {}); }

std::string InstanceTable::describe_unreadable() const {
  if (unreadable_.empty()) return {};
  const auto& [key, cause] = *unreadable_.begin();
  const char* what = unreadable_.size() == 1 ? " record cannot be read (" : " records cannot be read (first: ";
  return std::to_string(unreadable_.size()) + what + printable_excerpt(key) + ": " + cause + ")";
}

// What cannot be read is as if it had not been written: an instance that was known stays as it was.
void InstanceTable::read(const KeyValue& kv, TimePoint now) {
  auto instance = decode_record(kv.key, kv.value);
  if (!instance) {
    unreadable_.insert_or_assign(kv.key, printable_excerpt(instance.error().message));
    return complain(kv.key, instance.error());
  }
  unreadable_.erase(kv.key);
  gone_.erase(kv.key);
  records_.insert_or_assign(kv.key, Record{std::move(*instance), kv.lease != LeaseId{}, kv.mod_revision, now});
}

void InstanceTable::set_records(const std::vector<KeyValue>& all, TimePoint now) {
  std::map<std::string, Record> before = std::exchange(records_, {});
  unreadable_.clear();
  if (std::exchange(from_copy_, false) && (!all.empty() || now >= grace_end())) before.clear();
  for (const KeyValue& kv : all) {
    read(kv, now);
    auto known = before.extract(kv.key);
    if (!known) continue;
    if (unreadable_.contains(kv.key)) {
      records_.insert(std::move(known));
    } else if (known.mapped().revision == kv.mod_revision) {
      records_.at(kv.key).seen_at = known.mapped().seen_at;
    }
  }
  for (const auto& [key, record] : before) left(key, record, now);
  protect(now);
}

void InstanceTable::apply_records(const std::vector<Event>& events, TimePoint now) {
  for (const Event& event : events) {
    if (event.type == EventType::kPut) {
      read(event.kv, now);
      continue;
    }
    unreadable_.erase(event.kv.key);
    if (const auto known = records_.extract(event.kv.key)) left(known.key(), known.mapped(), now);
  }
  protect(now);
}

void InstanceTable::note_outage(const Outage& outage) {
  if (outage.end > outage_.end && protection_.share < 1) outage_ = outage;
}

TimePoint InstanceTable::grace_end() const {
  return outage_.end + std::min<std::chrono::milliseconds>(kOutageGrace, protection_.keep_for);
}

// A record that goes without `draining` first has expired.
void InstanceTable::left(const std::string& key, const Record& record, TimePoint now) {
  if (adjusted(record.instance).draining) return;
  // The outage does not explain the expiry of an instance that has reached the cluster since.
  const bool recovered = record.seen_at >= outage_.begin && record.seen_at + kReplayedWithin <= now;
  gone_.insert_or_assign(key, Gone{record.instance, now, record.leased && !recovered ? grace_end() : TimePoint::min()});
}

// When more than a share of the list expires at once, the fault is more likely on the way to the servers than with all
// the instances: they are kept for a while.
void InstanceTable::protect(TimePoint now) {
  forget_gone(now);
  const auto recent = [now](const auto& entry) { return entry.second.at + kExpiryWindow > now; };
  const auto expired = static_cast<std::size_t>(std::ranges::count_if(gone_, recent));
  const std::size_t all = records_.size() + expired;
  if (all < kProtectedListMin || static_cast<double>(expired) <= protection_.share * static_cast<double>(all)) return;
  bool news = false;
  for (auto& [key, gone] : gone_) {
    if (gone.at + kExpiryWindow <= now) continue;
    news = !std::exchange(gone.mass_expiry, true) || news;
    gone.kept_until = gone.at + protection_.keep_for;
  }
  if (news)
    complaints_.push_back(service_ + ": " + std::to_string(expired) + " of " + std::to_string(all) +
                          " instances expired within " + std::to_string(kExpiryWindow.count()) +
                          " s; they are kept for " + std::to_string(protection_.keep_for.count()) + " ms");
}

void InstanceTable::forget_gone(TimePoint now) {
  std::erase_if(gone_, [&](const auto& entry) {
    const Gone& gone = entry.second;
    return now >= gone.kept_until && (gone.mass_expiry || now >= gone.at + kExpiryWindow);
  });
}

TimePoint InstanceTable::next_change() const {
  TimePoint next = kNever;
  for (const auto& [key, gone] : gone_)
    if (gone.kept_until > shown_at_) next = std::min(next, gone.kept_until);
  return next;
}

void InstanceTable::read_override(const KeyValue& kv) {
  std::string id = kv.key.substr(override_prefix(service_).size());
  auto wanted = Override::decode(kv.value);
  if (!wanted) return complain(kv.key, wanted.error());  // the one before stays
  overrides_.insert_or_assign(std::move(id), std::move(*wanted));
}

void InstanceTable::set_overrides(const std::vector<KeyValue>& all) {
  auto before = std::exchange(overrides_, {});
  for (const KeyValue& kv : all) {
    if (auto known = before.extract(kv.key.substr(override_prefix(service_).size())))
      overrides_.insert(std::move(known));
    read_override(kv);
  }
}

void InstanceTable::apply_overrides(const std::vector<Event>& events) {
  for (const Event& event : events) {
    if (event.type == EventType::kPut) {
      read_override(event.kv);
    } else {
      overrides_.erase(event.kv.key.substr(override_prefix(service_).size()));
    }
  }
}

void InstanceTable::set_copy(std::vector<Instance> instances) {
  records_.clear();
  for (Instance& instance : instances) {
    std::string key = record_key(instance);
    records_.insert_or_assign(std::move(key), Record{std::move(instance)});
  }
  from_copy_ = true;
}

Instance InstanceTable::adjusted(const Instance& instance) const {
  Instance result = instance;
  if (const auto wanted = overrides_.find(instance.id); wanted != overrides_.end()) wanted->second.lay_over(result);
  return result;
}

std::vector<Instance> InstanceTable::visible(TimePoint now) {
  forget_gone(now);
  shown_at_ = now;
  std::vector<Instance> all;
  all.reserve(records_.size() + gone_.size());
  for (const auto& [key, record] : records_) all.push_back(adjusted(record.instance));
  const auto living = static_cast<std::ptrdiff_t>(all.size());
  for (const auto& [key, gone] : gone_) {
    if (gone.kept_until <= now) continue;
    all.push_back(adjusted(gone.instance));
    all.back().expiry_protected = true;
  }
  std::ranges::inplace_merge(all, all.begin() + living, std::less<>{}, &Instance::id);
  return all;
}

}  // namespace conclave::inline v1::internal
