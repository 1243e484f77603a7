#include "discovery/discovery_core.h"

#include <algorithm>
#include <utility>

#include "client/calls/waits.h"
#include "codec/cache_file.h"
#include "discovery/record.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::chrono::seconds kSaveEvery{1};

constexpr Gauge kUsableInstances{"conclave_client_usable_instances", Gauge::Merge::kMin,
                                 "Instances that a pick can return."};
constexpr Gauge kUnknownInstances{"conclave_client_unknown_instances", Gauge::Merge::kMax,
                                  "Instances whose health is unknown."};
constexpr Gauge kListStaleness{"conclave_client_discovery_staleness_seconds", Gauge::Merge::kMax,
                               "How far the list of instances may be behind the cluster."};

constexpr const char* kInstancesFile = "conclave-instances";

// A view must not start from the cache file of a service with the same name in another registry.
std::string name_in_cache(const DiscoveryOptions& options) {
  return options.prefix == kServicesPrefix ? options.service : options.prefix + options.service;
}

Json encode_copy(const std::string& service, const InstanceList& list) {
  Json records = Json::array();
  for (const Instance& instance : list.instances) records.push(encode_record(instance));
  return Json::object()
      .set("service", service)
      .set("revision", number(list.revision))
      .set("records", std::move(records));
}

Result<InstanceList> read_copy(const std::string& path, const std::string& service) {
  const auto copy = read_cache_file(path, kInstancesFile);
  if (!copy) return fail(copy.error());
  if ((*copy)["service"].text() != service)
    return fail(Code::kInvalidArgument, path + ": the cache file belongs to service " + (*copy)["service"].text());
  InstanceList list;
  list.revision = Revision{(*copy)["revision"].integer()};
  list.source = ViewSource::kDisk;
  for (const Json& record : (*copy)["records"].items()) {
    auto instance = decode_record(record.text());
    if (!instance) return fail(Code::kDataLoss, path + ": " + instance.error().message);
    list.instances.push_back(std::move(*instance));
  }
  return list;
}

std::shared_ptr<const InstanceList> apply_filter(const std::shared_ptr<const InstanceList>& all,
                                                 const InstanceFilter& filter) {
  const auto rejected = [&](const Instance& instance) { return !filter.matches(instance); };
  if (std::ranges::none_of(all->instances, rejected)) return all;
  auto list = std::make_shared<InstanceList>(*all);
  std::erase_if(list->instances, rejected);
  mark_standby(list->instances);
  return list;
}

}  // namespace

DiscoveryCore::DiscoveryCore(std::shared_ptr<Core> core, DiscoveryOptions options)
    : core_(std::move(core)),
      options_(std::move(options)),
      picker_(std::make_shared<Picker>(options_.balancer, options_.zone)),
      callbacks_(core_->callback_queue("discovery of " + options_.service)),
      disk_(core_->callback_queue("cache file of " + options_.service)),
      feed_(std::make_shared<RegistryFeed>(
          core_, *this,
          RegistryFeed::Options{.records = service_prefix(options_.service, options_.prefix),
                                .overrides = override_prefix(options_.service, options_.prefix),
                                .overrides_optional = true})),
      table_(options_.service, options_.protection, options_.prefix),
      settle_(options_.settle) {}

void DiscoveryCore::measure(Readings& readings) const {
  const std::string labels = label("service", options_.service);
  readings.add_seconds(kListStaleness, labels, staleness());
  const auto list = snapshot();
  if (list->source == ViewSource::kNone) return;
  readings.add(kUsableInstances, labels,
               static_cast<double>(std::ranges::count_if(list->instances, &Instance::usable)));
  readings.add(kUnknownInstances, labels,
               static_cast<double>(std::ranges::count(list->instances, true, &Instance::health_unknown)));
}

void DiscoveryCore::start() {
  feed_->start();
  measured_ = core_->gauges().add(weak_call(this, &DiscoveryCore::measure));
  if (options_.cache_file.empty()) return;
  core_->loop().at(core_->cache_due(), [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (!self || self->snapshot()->source != ViewSource::kNone) return;
    self->disk_->post(weak_call(self.get(), &DiscoveryCore::load));
  });
}

void DiscoveryCore::close(Error why) {
  feed_->end();
  std::scoped_lock lock(mutex_);
  if (!closed_) closed_ = std::move(why);
  if (tell_timer_ != 0) core_->loop().cancel(std::exchange(tell_timer_, 0));
  changed_.notify();
}

void DiscoveryCore::end_callbacks() {
  measured_ = nullptr;
  callbacks_->close();
  disk_->close();
}

void DiscoveryCore::on_outage(const Outage& outage) {
  const Lock lock(mutex_);
  table_.note_outage(outage);
}

void DiscoveryCore::on_list(RegistryKeys keys, std::vector<KeyValue> all) {
  const Lock lock(mutex_);
  if (keys == RegistryKeys::kOverrides) return table_.set_overrides(all);
  table_.set_records(all, BootClock::now());
  records_known_ = true;
}

void DiscoveryCore::on_events(RegistryKeys keys, const std::vector<Event>& events) {
  const Lock lock(mutex_);
  if (keys == RegistryKeys::kOverrides) return table_.apply_overrides(events);
  table_.apply_records(events, BootClock::now());
}

void DiscoveryCore::on_overrides_denied() {
  const Lock lock(mutex_);
  table_.use_override_copies();
}

Publication DiscoveryCore::on_publish(Revision revision, std::uint64_t resets) {
  Lock lock(mutex_);
  publish(lock, {.revision = revision, .source = ViewSource::kServer, .resets = resets});
  return {.entries = unfiltered_->instances.size(), .next = table_.next_change()};
}

void DiscoveryCore::publish(Lock& lock, InstanceList list) {
  const ViewSource source = list.source;
  unfiltered_ = table_.publish(std::move(list), BootClock::now());
  for (std::string& complaint : table_.take_complaints()) core_->log(LogLevel::kWarning, std::move(complaint));
  list_ = apply_filter(unfiltered_, options_.filter);
  from_disk_ = source == ViewSource::kDisk ? core_->connection().serving_from_cache() : nullptr;
  picker_->update(list_);
  changed_.notify();
  if (options_.on_change) tell_soon(lock);
  if (source == ViewSource::kServer && !options_.cache_file.empty()) save_soon();
}

void DiscoveryCore::tell_soon(Lock&) {
  if (telling_ || closed_) return;
  if (options_.settle == std::chrono::milliseconds::zero()) {  // saves the switch to the timer thread
    telling_ = callbacks_->post(weak_call(this, &DiscoveryCore::tell));
    return;
  }
  if (tell_timer_ != 0) core_->loop().cancel(tell_timer_);
  tell_timer_ = core_->loop().at(settle_.again(BootClock::now()), weak_call(this, [](DiscoveryCore& self) {
                                   Lock inner(self.mutex_);
                                   self.tell_timer_ = 0;
                                   self.settle_.over();
                                   self.telling_ = self.callbacks_->post(weak_call(&self, &DiscoveryCore::tell));
                                 }));
}

void DiscoveryCore::tell() {
  std::shared_ptr<const InstanceList> now;
  {
    std::scoped_lock lock(mutex_);
    telling_ = false;  // first: what is published from here on is told again
    now = list_;
  }
  options_.on_change(now);
}

void DiscoveryCore::save_soon() {
  if (saving_) return;
  saving_ = true;
  core_->loop().at(std::max(BootClock::now(), saved_at_ + kSaveEvery), weak_call(this, [](DiscoveryCore& self) {
                     self.disk_->post(weak_call(&self, &DiscoveryCore::save));
                   }));
}

void DiscoveryCore::save() {
  std::shared_ptr<const InstanceList> now;
  {
    std::scoped_lock lock(mutex_);
    saving_ = false;
    saved_at_ = BootClock::now();
    now = unfiltered_;
  }
  if (auto saved = write_cache_file(options_.cache_file, kInstancesFile, encode_copy(name_in_cache(options_), *now));
      !saved)
    core_->log_exactly(LogLevel::kWarning, "cannot write the discovery cache file: " + saved.error().message);
}

// In the caller's or a callback thread; does nothing once there is a list.
void DiscoveryCore::load() {
  auto copy = read_copy(options_.cache_file, name_in_cache(options_));
  Lock lock(mutex_);
  if (list_->source != ViewSource::kNone || records_known_) return;
  if (!copy) {
    copy_trouble_ = "; cache file: " + copy.error().message;
    return;
  }
  table_.set_copy(std::move(copy->instances));
  publish(lock, {.revision = copy->revision, .source = ViewSource::kDisk});
}

Task<Status> DiscoveryCore::wait_ready(Limit limit) {
  const auto decided = [this] {
    const Lock lock(mutex_);
    return list_->source != ViewSource::kNone || closed_.has_value();
  };
  if (!options_.cache_file.empty()) {
    const TimePoint now = BootClock::now();
    const TimePoint half = limit.deadline == kNever ? core_->cache_due() : now + (limit.deadline - now) / 2;
    const Status first_half = co_await wait_until(*core_, changed_, decided, limit.until(half));
    const auto read_cache = [self = shared_from_this()] {
      self->load();
      return true;
    };
    if (!first_half && !limit.stopped()) co_await run_blocking_work(*core_, read_cache, limit);
  }
  const Status waited = co_await wait_until(*core_, changed_, decided, limit);
  const Error cause = feed_->why_not_loaded();  // the feed's mutex comes first
  const Lock lock(mutex_);
  if (list_->source != ViewSource::kNone) co_return Status();
  if (closed_) co_return fail(*closed_);
  co_return fail(explain_timeout(
      waited.error(), options_.service + ": the instance list is not loaded yet: " + cause.message + copy_trouble_,
      cause.detail));
}

std::shared_ptr<const InstanceList> DiscoveryCore::snapshot() const {
  if (core_->forked()) return std::make_shared<const InstanceList>();
  std::scoped_lock lock(mutex_);
  return list_;
}

std::chrono::milliseconds DiscoveryCore::staleness() const {
  if (core_->closed() || snapshot()->source != ViewSource::kServer) return std::chrono::milliseconds::max();
  return feed_->staleness();
}

Result<Picker::Choice> DiscoveryCore::pick(const PickOptions& options) {
  if (core_->forked()) return fail(Core::forked_error());
  if (options_.balancer == Balancer::kConsistentHash && options.hash_key.empty())
    return fail(Code::kInvalidArgument, options_.service + ": a pick by consistent hash needs a hash_key");
  auto choice = picker_->pick(options, BootClock::now());
  if (choice) return std::move(*choice);
  return fail(Code::kUnavailable, options_.service + ": no instance available: " + why_no_pick(options.filter));
}

std::string DiscoveryCore::why_no_pick(const InstanceFilter& filter) const {
  std::scoped_lock lock(mutex_);
  if (list_->source == ViewSource::kNone) return "the instance list is not loaded yet";
  const std::string unreadable = table_.describe_unreadable();
  const std::size_t all = unfiltered_->instances.size();
  if (all == 0) return unreadable.empty() ? "none is registered" : "there is no instance, and " + unreadable;
  const auto matching = static_cast<std::size_t>(
      std::ranges::count_if(list_->instances, [&](const Instance& instance) { return filter.matches(instance); }));
  const std::string why = matching == 0 ? "none of " + std::to_string(all) + " instances matches the filter"
                                        : "all " + std::to_string(matching) + (matching < all ? " matching" : "") +
                                              " instances are critical, draining, excluded or have weight 0";
  return unreadable.empty() ? why : why + "; " + unreadable;
}

}  // namespace conclave::inline v1::internal
