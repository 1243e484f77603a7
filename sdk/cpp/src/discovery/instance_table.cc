#include "discovery/instance_table.h"

#include <algorithm>
#include <utility>

#include "client/proxy_reply.h"

namespace conclave::inline v1::internal {

namespace {
constexpr std::size_t kToldMax = 1000;  // unreadable keys that are told of
}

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
void InstanceTable::read(const KeyValue& kv) {
  auto instance = decode_record(kv.key, kv.value);
  if (!instance) {
    unreadable_.insert_or_assign(kv.key, printable_excerpt(instance.error().message));
    return complain(kv.key, instance.error());
  }
  unreadable_.erase(kv.key);
  gone_.erase(kv.key);
  records_.insert_or_assign(kv.key, std::move(*instance));
}

void InstanceTable::set_records(const std::vector<KeyValue>& all, TimePoint now) {
  std::map<std::string, Instance> before = std::exchange(records_, {});
  unreadable_.clear();
  if (std::exchange(from_copy_, false)) before.clear();
  for (const KeyValue& kv : all) {
    read(kv);
    if (auto known = before.extract(kv.key); known && unreadable_.contains(kv.key)) records_.insert(std::move(known));
  }
  for (const auto& [key, instance] : before) left(key, instance, now);
  protect(now);
}

void InstanceTable::apply_records(const std::vector<Event>& events, TimePoint now) {
  for (const Event& event : events) {
    if (event.type == EventType::kPut) {
      read(event.kv);
      continue;
    }
    unreadable_.erase(event.kv.key);
    if (const auto known = records_.extract(event.kv.key)) left(known.key(), known.mapped(), now);
  }
  protect(now);
}

// A record that goes without `draining` first has expired.
void InstanceTable::left(const std::string& key, const Instance& instance, TimePoint now) {
  if (!adjusted(instance).draining) gone_.insert_or_assign(key, Gone{instance, now, false});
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
  for (auto& [key, gone] : gone_)
    if (gone.at + kExpiryWindow > now) news = !std::exchange(gone.kept, true) || news;
  if (news)
    complaints_.push_back(service_ + ": " + std::to_string(expired) + " of " + std::to_string(all) +
                          " instances expired within " + std::to_string(kExpiryWindow.count()) +
                          " s; they are kept for " + std::to_string(protection_.keep_for.count()) + " ms");
}

void InstanceTable::forget_gone(TimePoint now) {
  std::erase_if(gone_, [&](const auto& entry) {
    const Gone& gone = entry.second;
    return now >= (gone.kept ? gone.at + protection_.keep_for : gone.at + kExpiryWindow);
  });
}

TimePoint InstanceTable::next_change() const {
  TimePoint next = kNever;
  for (const auto& [key, gone] : gone_)
    if (gone.kept) next = std::min(next, gone.at + protection_.keep_for);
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
    records_.insert_or_assign(std::move(key), std::move(instance));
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
  std::vector<Instance> all;
  all.reserve(records_.size() + gone_.size());
  for (const auto& [key, instance] : records_) all.push_back(adjusted(instance));
  const auto living = static_cast<std::ptrdiff_t>(all.size());
  for (const auto& [key, gone] : gone_) {
    if (!gone.kept) continue;
    all.push_back(adjusted(gone.instance));
    all.back().expiry_protected = true;
  }
  std::ranges::inplace_merge(all, all.begin() + living, std::less<>{}, &Instance::id);
  return all;
}

}  // namespace conclave::inline v1::internal
