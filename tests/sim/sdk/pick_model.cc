#include "sim/sdk/pick_model.h"

#include <algorithm>
#include <string_view>
#include <utility>

namespace sim::sdk {

namespace {

using conclave::ViewSource;

// The documented figures. They are repeated here, so that a change of the SDK's constants fails the simulation.
constexpr Time kMassWindow = 10s;
constexpr Time kMassKeep = 60s;
constexpr std::size_t kMassListMin = 4;
constexpr Time kOutageMin = 3s;
constexpr Time kOutageKeep = 20s;
constexpr Time kEjection = 10s;
constexpr std::size_t kEjectionFailures = 3;
constexpr Time kTimerDelayMax = 10ms;  // the scheduler stalls a thread for up to 1 ms at a time

bool record_has(const Change& change, std::string_view text) { return change.value.find(text) != std::string::npos; }

std::string record_text(const Change& change, const std::string& field) {
  const std::string label = '"' + field + "\":\"";
  const std::size_t begin = change.value.find(label) + label.size();
  return change.value.substr(begin, change.value.find('"', begin) - begin);
}

bool version_matches(const conclave::InstanceFilter& filter, const std::string& version) {
  return filter.version.empty() || filter.version == version;
}

}  // namespace

bool PickModel::is_draining(const Change& change) { return record_has(change, R"("draining":true)"); }

PickModel::PickModel(Simulation& sim, std::string name, conclave::DiscoveryOptions options)
    : sim_(sim), name_(std::move(name)), options_(std::move(options)) {}

void PickModel::require(bool holds, const std::string& id, const char* otherwise) const {
  if (!holds) sim_.journal.violation(name_ + " at " + std::to_string(now() / 1ms) + " ms: " + id + " " + otherwise);
}

void PickModel::inherit(const PickModel& earlier, Time connects_at) {
  connects_at_ = connects_at;
  for (const conclave::Instance& instance : earlier.list().instances) {
    Entry entry = earlier.entries_.at(instance.id);
    entry.unknown = std::exchange(entry.expired, false) || entry.unknown;
    entry.must_be_mass = entry.may_be_mass = false;
    if (entry.unknown) sim_.journal.count("unknown health cached");
    entries_[instance.id] = entry;
  }
}

void PickModel::observe(const conclave::Discovery& view) {
  auto list = view.snapshot();
  if (list->source == ViewSource::kNone) return;
  if (list->source == ViewSource::kServer) note_staleness(view.staleness());
  if (list == list_) return;
  check_time_limits();  // of the list that has been served until now
  const std::int64_t revision = number(list->revision);
  if (list_->source == ViewSource::kServer) {
    for (std::int64_t next = number(list_->revision) + 1; next <= revision; ++next) {
      for (const Change& change : sim_.history().commit(next).changes) apply(change);
      judge_mass_expiry(false);  // a view that catches up may take several revisions as one
    }
    judge_mass_expiry(true);
  } else if (list->source == ViewSource::kServer) {
    take_first_list(revision);
  }
  list_ = std::move(list);
  changed_at_ = now();
  for (auto& [id, calls] : calls_) {  // a view forgets the calls of an instance that is not listed
    if (std::ranges::count(list_->instances, id, &conclave::Instance::id) == 0) calls = {calls.suspect_until};
  }
  if (sim_.journal.tracing()) {
    std::string text = name_ + " lists at revision " + std::to_string(revision) + ":";
    for (const conclave::Instance& one : list_->instances) text += " " + one.id + (one.expiry_protected ? "?" : "");
    sim_.journal.note(text);
  }
  check_list();
}

void PickModel::note_staleness(Time staleness) {
  const Time since = staleness == Time() ? Time::max() : now() - staleness;
  if (stale_since_ != Time::max() && now() - stale_since_ >= kOutageMin) outage_ = {stale_since_, now()};
  // staleness() is rounded down to milliseconds.
  stale_since_ = since - 1ms > stale_since_ ? since : std::min(since, stale_since_);
}

// The view reads the records some time before it publishes them, because it also needs the overrides.
void PickModel::take_first_list(std::int64_t revision) {
  const auto records = sim_.history().range(kRecords, revision);
  if (!records.empty()) entries_.clear();
  std::erase_if(entries_, [](const auto& entry) { return entry.second.draining; });
  const Time keep = entries_.size() >= kMassListMin ? kMassKeep : kOutageKeep;
  for (auto& [id, entry] : entries_) {
    sim_.journal.count("cached instance protected");
    entry.expired = true;
    entry.expired_at = -1h;
    entry.must_until = connects_at_ + keep;
    entry.may_until = now() + keep;
    entry.must_be_mass = entry.may_be_mass = keep == kMassKeep;
  }
  for (const Change* record : records) apply(*record);
}

void PickModel::apply(const Change& change) {
  if (!change.key.starts_with(kRecords)) return;
  const std::string id = change.key.substr(std::string_view(kRecords).size());
  calls_[id] = {calls_[id].suspect_until};  // it may have restarted, or left the list for a moment
  if (!change.deleted) {
    entries_[id] = {.pickable = !is_draining(change) && !record_has(change, R"("level":"critical")") &&
                                !record_has(change, R"("weight":0,)"),
                    .draining = is_draining(change),
                    .unknown = record_has(change, R"("health_unknown":true)"),
                    .version = record_text(change, "version"),
                    .zone = record_text(change, "zone"),
                    .seen_at = now()};
    return;
  }
  if (is_draining(change)) {
    sim_.journal.count(now() < outage_.end + kOutageKeep ? "deregistration after an outage" : "deregistration");
    entries_.erase(id);
    return;
  }
  Entry& entry = entries_[id];
  entry.expired = true;
  entry.expired_at = now();
  // A write that is replayed together with the expiry is no sign that the instance has outlived the outage.
  const bool registered_since = entry.seen_at >= outage_.begin && entry.seen_at + 1s <= now();
  if (!registered_since) entry.must_until = entry.may_until = outage_.end + kOutageKeep;
  sim_.journal.count(entry.must_until > now() ? "expiry after an outage" : "expiry");
}

void PickModel::judge_mass_expiry(bool certain) {
  const auto is_recent = [this](const Entry& entry) { return entry.expired && now() < entry.expired_at + kMassWindow; };
  std::size_t recent = 0;
  std::size_t registered = 0;
  for (const auto& [id, entry] : entries_) {
    const bool kept =
        certain ? entry.must_be_mass && now() < entry.must_until : entry.may_be_mass && now() < entry.may_until;
    if (is_recent(entry) || kept) ++recent;
    if (!entry.expired) ++registered;
  }
  if (recent + registered < kMassListMin || recent <= registered) return;
  sim_.journal.count(registered == 0 ? "expiry of all" : "expiry of most");
  for (auto& [id, entry] : entries_) {
    if (!is_recent(entry)) continue;
    entry.may_until = entry.expired_at + kMassKeep;
    entry.may_be_mass = true;
    if (certain) entry.must_until = entry.may_until;
    entry.must_be_mass |= certain;
  }
}

void PickModel::check_time_limits() const {
  for (const conclave::Instance& instance : list_->instances) {
    const auto entry = entries_.find(instance.id);
    if (entry == entries_.end() || !entry->second.expired) continue;
    require(now() <= entry->second.may_until + kTimerDelayMax, instance.id,
            "has expired, and is listed without a reason or for too long");
  }
}

void PickModel::check_list() const {
  if (list_->source == ViewSource::kNone) return;
  check_time_limits();
  Ids listed;
  const Ids usable = best({});
  for (const conclave::Instance& instance : list_->instances) {
    const std::string& id = instance.id;
    require(listed.insert(id).second, id, "is listed twice");
    if (!entries_.contains(id)) return require(false, id, "is listed, but has deregistered or never registered");
    const Entry& entry = entries_.at(id);
    require(version_matches(options_.filter, entry.version), id, "is listed, but does not match the filter");
    require(instance.expiry_protected == entry.expired, id, "has the wrong expiry_protected");
    require(instance.health_unknown == (entry.expired || entry.unknown), id, "has the wrong health_unknown");
    require(instance.usable() == usable.contains(id), id, "has the wrong usable()");
    require(instance.standby == (entry.pickable && !usable.contains(id)), id, "has the wrong standby");
  }
  for (const auto& [id, entry] : entries_) {
    if (version_matches(options_.filter, entry.version) && (!entry.expired || now() < entry.must_until))
      require(listed.contains(id), id, entry.expired ? "should be protected" : "is registered, but not listed");
  }
}

// The listed instances that a pick may return, before zones and ejection.
PickModel::Ids PickModel::best(const conclave::PickOptions& options) const {
  Ids known;
  Ids others;
  for (const conclave::Instance& instance : list_->instances) {
    const auto found = entries_.find(instance.id);
    if (found == entries_.end() || std::ranges::count(options.exclude, instance.id) > 0) continue;
    const Entry& entry = found->second;
    if (entry.pickable && version_matches(options.filter, entry.version))
      (entry.expired || entry.unknown ? others : known).insert(instance.id);
  }
  return known.empty() ? others : known;
}

void PickModel::check_pick(const conclave::PickOptions& options, const conclave::Instance* picked) {
  const Ids allowed = best(options);
  if (picked == nullptr) {
    sim_.journal.count("no instance to pick");
    return require(allowed.empty(), "a pick", "has failed, although an instance matches");
  }
  const std::string& id = picked->id;
  if (!allowed.contains(id))
    return require(false, id, "was picked, but is not usable, or its health is unknown while a match is usable");
  for (const std::string& other : allowed) {
    if (now() < calls_[other].ejected_until) sim_.journal.count("pick beside an ejected instance");
    if (now() < calls_[other].suspect_until) continue;
    require(now() >= calls_[id].ejected_until, id, "was picked, but should be ejected");
    if (!options_.zone.empty() && entries_.at(other).zone == options_.zone)
      require(entries_.at(id).zone == options_.zone, id, "was picked instead of an instance in the caller's zone");
  }
  if (list_->source == ViewSource::kDisk) sim_.journal.count("pick from a cache file");
  if (picked->standby) sim_.journal.count("standby instance picked as the only match");
  if (picked->expiry_protected) sim_.journal.count("protected instance picked");
  const auto passed_over = [&](const conclave::Instance& one) {
    return one.standby && !picked->health_unknown && one.zone == options_.zone && picked->zone != options_.zone;
  };
  if (std::ranges::any_of(list_->instances, passed_over)) sim_.journal.count("other zone preferred to a standby");
}

void PickModel::note_call(const std::string& id, bool failed) {
  Calls& calls = calls_[id];
  if (failed) calls.suspect_until = now() + kEjection;
  std::size_t suspects = 0;
  for (const conclave::Instance& instance : list_->instances) {
    if (now() < calls_[instance.id].suspect_until) ++suspects;
  }
  // An instance that is already ejected counts towards the limit too.
  if (!failed || (suspects + 1) * 2 > list_->instances.size()) return calls.failures.clear();
  calls.failures.push_back(now());
  if (calls.failures.size() < kEjectionFailures) return;
  calls.ejected_until = calls.failures.front() + kEjection;  // one of the three was the third in a row
  calls.failures.pop_front();
}

}  // namespace sim::sdk
