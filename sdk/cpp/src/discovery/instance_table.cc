#include "discovery/instance_table.h"

#include <algorithm>
#include <utility>

#include "client/calls/proxy_reply.h"

namespace conclave::inline v1::internal {

namespace {
constexpr std::size_t kToldMax = 1000;  // unreadable keys that are told of
// The shortest TTL. A write and its expiry arrive closer together only when missed events are replayed.
constexpr std::chrono::seconds kReplayedWithin{1};
// protect() scans all expired records. With more than this, it runs once per list instead of once per event.
constexpr std::size_t kGoneScannedMax = 256;
}  // namespace

void mark_standby(std::vector<Instance>& instances) {
  const bool known =
      std::ranges::any_of(instances, [](const auto& one) { return !one.health_unknown && one.usable(); });
  for (Instance& one : instances) one.standby = known && one.health_unknown && (one.standby || one.usable());
}

InstanceTable::InstanceTable(std::string service, ExpiryProtection protection, std::string_view registry)
    : service_(std::move(service)), registry_(registry), protection_(protection) {}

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
  auto instance = decode_record(kv.key, kv.value, registry_);
  if (!instance) {
    unreadable_.insert_or_assign(kv.key, printable_excerpt(instance.error().message));
    return complain(kv.key, instance.error());
  }
  unreadable_.erase(kv.key);
  gone_.erase(kv.key);
  changed_ = true;
  records_[kv.key] = {std::make_shared<const Instance>(std::move(*instance)),
                      kv.lease != LeaseId{},
                      kv.mod_revision,
                      now,
                      std::hash<std::string>{}(kv.value),
                      override_copy(kv.value)};
}

void InstanceTable::set_records(const std::vector<KeyValue>& all, TimePoint now) {
  std::map<std::string, Record> before = std::exchange(records_, {});
  const std::size_t unreadable_before = std::exchange(unreadable_, {}).size();
  if (std::exchange(from_copy_, false) && (!all.empty() || now >= grace_end())) before.clear();
  for (const KeyValue& kv : all) {
    auto known = before.extract(kv.key);
    const bool same = known && known.mapped().revision == kv.mod_revision &&
                      known.mapped().value_hash == std::hash<std::string>{}(kv.value);
    records_.insert(std::move(known));
    if (!same) read(kv, now);
  }
  changed_ = changed_ || !before.empty() || unreadable_.size() != unreadable_before;
  for (const auto& [key, record] : before) left(key, record, now);
  protect(now);
}

void InstanceTable::apply_records(const std::vector<Event>& events, TimePoint now, const OnLost& on_lost) {
  for (const Event& event : events) {
    if (event.type == EventType::kPut) {
      read(event.kv, now);
      continue;
    }
    unreadable_.erase(event.kv.key);
    const auto known = records_.extract(event.kv.key);
    if (!known) continue;
    const Record& record = known.mapped();
    left(known.key(), record, now);
    // Only the programs that write `start` are known to drain before a shutdown.
    if (on_lost && gone_.contains(known.key()) && record.leased && !record.instance->start.empty())
      on_lost(*record.instance);
  }
  changed_ = true;
  protect_deferred_ = now;
  if (gone_.size() <= kGoneScannedMax) protect(now);
}

void InstanceTable::note_outage(const Outage& outage) {
  if (outage.end > outage_.end && protection_.share < 1) outage_ = outage;
}

TimePoint InstanceTable::grace_end() const {
  return outage_.end + std::min<std::chrono::milliseconds>(kOutageGrace, protection_.keep_for);
}

// A record that goes without `draining` first has expired.
void InstanceTable::left(const std::string& key, Record record, TimePoint now) {
  if (adjusted(record).draining) return;
  // The outage does not explain the expiry of an instance that has reached the cluster since.
  const bool recovered = record.seen_at >= outage_.begin && record.seen_at + kReplayedWithin <= now;
  // Other frameworks delete their records without draining, so each of their deployments would look like a mass expiry.
  const bool suggests_expiry = registry_ == kServicesPrefix || !record.instance->start.empty();
  record.instance = std::make_shared<const Instance>(*record.instance);  // must not keep an earlier list alive
  const TimePoint kept_until = record.leased && !recovered ? grace_end() : TimePoint::min();
  gone_.insert_or_assign(key, Gone{std::move(record), now, kept_until, suggests_expiry});
}

// When more than a share of the list expires at once, the fault is more likely on the way to the servers than with all
// the instances: they are kept for a while.
void InstanceTable::protect(TimePoint now) {
  protect_deferred_.reset();
  changed_ = changed(now);  // forget_gone() may remove a listed instance
  forget_gone(now);
  // Those that are still kept count too, or the last survivor would leave the list before them.
  const auto recent = [now](const auto& entry) {
    const Gone& gone = entry.second;
    return gone.mass_expiry || (gone.suggests_expiry && gone.at + kExpiryWindow > now);
  };
  const auto expired = static_cast<std::size_t>(std::ranges::count_if(gone_, recent));
  const std::size_t all = records_.size() + expired;
  if (all < kProtectedListMin || static_cast<double>(expired) <= protection_.share * static_cast<double>(all)) return;
  bool news = false;
  for (auto& [key, gone] : gone_) {
    if (!gone.suggests_expiry || gone.at + kExpiryWindow <= now) continue;
    news = !std::exchange(gone.mass_expiry, true) || news;
    gone.kept_until = gone.at + std::min<std::chrono::milliseconds>(protection_.keep_for, kTimeoutMax);
  }
  if (news)
    complaints_.push_back(service_ + ": " + std::to_string(expired) + " of " + std::to_string(all) +
                          " instances expired; they are kept for " + std::to_string(protection_.keep_for.count()) +
                          " ms");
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

TimePoint InstanceTable::empty_at() const {
  if (!records_.empty() || !unreadable_.empty() || !overrides_.empty()) return kNever;
  TimePoint last = TimePoint::min();
  for (const auto& [key, gone] : gone_) last = std::max({last, gone.kept_until, gone.at + kExpiryWindow});
  return last;
}

void InstanceTable::read_override(const KeyValue& kv) {
  std::string id = kv.key.substr(override_prefix(service_, registry_).size());
  auto wanted = Override::decode(kv.value);
  if (!wanted) return complain(kv.key, wanted.error());  // the one before stays
  overrides_.insert_or_assign(std::move(id), std::move(*wanted));
}

void InstanceTable::set_overrides(const std::vector<KeyValue>& all) {
  const auto before = std::exchange(overrides_, {});
  for (const KeyValue& kv : all) {
    const auto known = before.find(kv.key.substr(override_prefix(service_, registry_).size()));
    if (known != before.end()) overrides_.insert(*known);
    read_override(kv);
  }
  changed_ = std::exchange(uses_override_copies_, false) || changed_ || overrides_ != before;
}

void InstanceTable::use_override_copies() {
  overrides_.clear();
  uses_override_copies_ = changed_ = true;
}

void InstanceTable::apply_overrides(const std::vector<Event>& events) {
  changed_ = true;
  for (const Event& event : events) {
    if (event.type == EventType::kPut) {
      read_override(event.kv);
    } else {
      overrides_.erase(event.kv.key.substr(override_prefix(service_, registry_).size()));
    }
  }
}

void InstanceTable::set_copy(std::vector<Instance> instances) {
  records_.clear();
  for (Instance& instance : instances) {
    std::string key = record_key(instance, registry_);
    records_.insert_or_assign(std::move(key), Record{std::make_shared<const Instance>(std::move(instance))});
  }
  from_copy_ = true;
}

Instance InstanceTable::adjusted(const Record& record) const {
  Instance result = *record.instance;
  result.standby = false;  // a record may point into an earlier list
  if (const auto wanted = overrides_.find(result.id); wanted != overrides_.end()) wanted->second.lay_over(result);
  if (!uses_override_copies_ || record.override_copy.empty()) return result;
  if (const auto wanted = Override::decode(record.override_copy)) wanted->lay_over(result);
  return result;
}

std::vector<Instance> InstanceTable::visible(TimePoint now) {
  if (protect_deferred_) protect(*protect_deferred_);
  forget_gone(now);
  shown_at_ = now;
  changed_ = false;
  std::vector<Instance> all;
  all.reserve(records_.size() + gone_.size());
  for (const auto& [key, record] : records_) all.push_back(adjusted(record));
  const auto living = static_cast<std::ptrdiff_t>(all.size());
  for (const auto& [key, gone] : gone_) {
    if (gone.kept_until <= now) continue;
    all.push_back(adjusted(gone.record));
    all.back().expiry_protected = all.back().health_unknown = true;
  }
  std::ranges::inplace_merge(all, all.begin() + living, std::less<>{}, &Instance::id);
  mark_standby(all);
  return all;
}

std::shared_ptr<const InstanceList> InstanceTable::publish(InstanceList list, TimePoint now) {
  list.instances = visible(now);
  list.unreadable = unreadable();
  auto shared = std::make_shared<const InstanceList>(std::move(list));
  auto record = records_.begin();
  for (const Instance& listed : shared->instances) {
    if (listed.expiry_protected) continue;
    const bool overridden = overrides_.contains(listed.id) || !record->second.override_copy.empty();
    auto& own = (record++)->second.instance;
    // An overridden record gets a copy, so that it does not keep an earlier list alive.
    own = overridden ? std::make_shared<const Instance>(*own) : std::shared_ptr<const Instance>(shared, &listed);
  }
  return shared;
}

}  // namespace conclave::inline v1::internal
