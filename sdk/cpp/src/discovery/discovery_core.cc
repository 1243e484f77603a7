#include "discovery/discovery_core.h"

#include <algorithm>
#include <utility>

#include "codec/cache_file.h"
#include "discovery/record.h"
#include "runtime/wait_for_stop.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

namespace {

// A list that changes all the time is neither made nor written all the time. A single change is seen at once.
constexpr std::chrono::milliseconds kPublishEvery{50};
constexpr std::chrono::seconds kSaveEvery{1};

constexpr const char* kInstancesFile = "conclave-instances";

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
  return list;
}

}  // namespace

DiscoveryCore::DiscoveryCore(std::shared_ptr<Core> core, DiscoveryOptions options)
    : core_(std::move(core)),
      options_(std::move(options)),
      picker_(std::make_shared<Picker>(options_.balancer, options_.zone)),
      callbacks_(core_->callback_queue("discovery of " + options_.service)),
      disk_(core_->callback_queue("cache file of " + options_.service)),
      table_(options_.service, options_.protection),
      settle_(options_.settle) {}

void DiscoveryCore::start() {
  overrides_ = watch_overrides();
  records_ = watch_records();
  overrides_->start();
  records_->start();
  if (options_.cache_file.empty()) return;
  core_->loop().at(after(core_->call_timeout() / 2), [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (!self || self->snapshot()->source != ViewSource::kNone) return;
    self->disk_->post(weak_call(self.get(), &DiscoveryCore::load));
  });
}

void DiscoveryCore::close(Error why) {
  records_->end();
  overrides_->end();
  std::scoped_lock lock(mutex_);
  if (!closed_) closed_ = std::move(why);
  for (Loop::TimerId* timer : {&publish_timer_, &tell_timer_})
    if (*timer != 0) core_->loop().cancel(std::exchange(*timer, 0));
  wake_.notify_all();
}

void DiscoveryCore::end_callbacks() {
  callbacks_->close();
  disk_->close();
}

std::shared_ptr<ListWatch> DiscoveryCore::watch_records() {
  ListWatch::Hooks hooks;
  hooks.on_list = weak_call(this, [](DiscoveryCore& self, const RangeResult& all, std::uint64_t resets) {
    Lock lock(self.mutex_);
    // A restore is an outage, however short it was.
    if (std::exchange(self.resets_, resets) != resets) self.table_.note_outage({BootClock::now(), BootClock::now()});
    self.table_.set_records(all.kvs, BootClock::now());
    self.revision_ = all.revision;
    self.records_known_ = true;
    self.changed(lock);
  });
  hooks.on_batch = weak_call(this, [](DiscoveryCore& self, const WatchBatch& batch) {
    Lock lock(self.mutex_);
    self.table_.apply_records(batch.events, BootClock::now());
    self.revision_ = batch.revision;
    self.changed(lock);
  });
  hooks.on_trouble = weak_call(this, [](DiscoveryCore& self, const Error& error) {
    Lock lock(self.mutex_);
    self.trouble_ = error;
  });
  hooks.before_change = weak_call(this, [](DiscoveryCore& self, const Outage& outage) {
    Lock lock(self.mutex_);
    self.table_.note_outage(outage);
  });
  return std::make_shared<ListWatch>(core_, service_prefix(options_.service), std::move(hooks));
}

std::shared_ptr<ListWatch> DiscoveryCore::watch_overrides() {
  ListWatch::Hooks hooks;
  hooks.on_list = weak_call(this, [](DiscoveryCore& self, const RangeResult& all, std::uint64_t) {
    Lock lock(self.mutex_);
    self.table_.set_overrides(all.kvs);
    self.overrides_known_ = true;
    self.changed(lock);
  });
  hooks.on_batch = weak_call(this, [](DiscoveryCore& self, const WatchBatch& batch) {
    Lock lock(self.mutex_);
    self.table_.apply_overrides(batch.events);
    self.changed(lock);
  });
  hooks.on_trouble = weak_call(this, &DiscoveryCore::no_overrides);
  return std::make_shared<ListWatch>(core_, override_prefix(options_.service), std::move(hooks));
}

// A program that may read its service but not what the operator says of it goes on without.
void DiscoveryCore::no_overrides(const Error& error) {
  Lock lock(mutex_);
  if (error.code != Code::kPermissionDenied || overrides_known_) return;
  core_->log(LogLevel::kWarning, override_prefix(options_.service) + ": ignoring overrides: " + to_string(error));
  overrides_known_ = true;
  changed(lock);
}

void DiscoveryCore::changed(Lock& lock) {
  for (std::string& complaint : table_.take_complaints()) core_->log(LogLevel::kWarning, std::move(complaint));
  if (records_known_ && overrides_known_) publish_at(lock, published_at_ + kPublishEvery);
}

void DiscoveryCore::publish_at(Lock& lock, TimePoint when) {
  if (when <= BootClock::now()) return publish(lock, ViewSource::kServer);
  if (when >= publish_next_ || closed_) return;
  if (publish_timer_ != 0) core_->loop().cancel(publish_timer_);
  publish_next_ = when;
  publish_timer_ = core_->loop().at(when, weak_call(this, [](DiscoveryCore& self) {
                                      Lock inner(self.mutex_);
                                      self.publish_timer_ = 0;
                                      self.publish_next_ = kNever;
                                      self.publish(inner, ViewSource::kServer);
                                    }));
}

void DiscoveryCore::publish(Lock& lock, ViewSource source) {
  published_at_ = BootClock::now();
  auto list = std::make_shared<InstanceList>();
  list->instances = table_.visible(published_at_);
  list->unreadable = table_.unreadable();
  list->revision = revision_;
  list->source = source;
  list->resets = resets_;
  unfiltered_ = std::move(list);
  list_ = apply_filter(unfiltered_, options_.filter);
  from_disk_ = source == ViewSource::kDisk ? core_->connection().serving_from_cache() : nullptr;
  picker_->update(list_);
  wake_.notify_all();
  if (options_.on_change) tell_soon(lock);
  if (source == ViewSource::kServer && !options_.cache_file.empty()) save_soon();
  publish_at(lock, table_.next_change());
}

void DiscoveryCore::tell_soon(Lock&) {
  if (telling_ || closed_) return;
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
  if (auto saved = write_cache_file(options_.cache_file, kInstancesFile, encode_copy(options_.service, *now)); !saved)
    core_->log(LogLevel::kWarning, "cannot write the discovery cache file: " + saved.error().message);
}

// In the caller's or a callback thread; does nothing once there is a list.
void DiscoveryCore::load() {
  auto copy = read_copy(options_.cache_file, options_.service);
  Lock lock(mutex_);
  if (list_->source != ViewSource::kNone || records_known_) return;
  if (!copy) {
    copy_trouble_ = "; cache file: " + copy.error().message;
    return;
  }
  table_.set_copy(std::move(copy->instances));
  revision_ = copy->revision;
  publish(lock, ViewSource::kDisk);
}

Status DiscoveryCore::wait_ready(const CallOptions& call) {
  if (core_->forked()) return fail(Core::forked_error());
  const auto ready = [this] { return list_->source != ViewSource::kNone || closed_.has_value(); };
  const TimePoint until = deadline_of(call, std::nullopt);
  const TimePoint half = after(call.timeout.value_or(core_->call_timeout()) / 2);
  Lock lock(mutex_);
  if (!options_.cache_file.empty()) {
    wake_.wait_until(lock, call.stop, std::min(until, half), ready);
    if (!ready() && !call.stop.stop_requested()) {
      lock.unlock();
      load();
      lock.lock();
    }
  }
  wait_until(wake_, lock, until, call.stop, ready);
  if (list_->source != ViewSource::kNone) return {};
  if (closed_) return fail(*closed_);
  if (call.stop.stop_requested()) return fail(Code::kCancelled, "stopped by the caller");
  return fail(
      {.code = Code::kDeadlineExceeded,
       .message = options_.service + ": the instance list is not loaded yet: " + trouble_.message + copy_trouble_,
       .detail = trouble_.detail});
}

std::shared_ptr<const InstanceList> DiscoveryCore::snapshot() const {
  if (core_->forked()) return std::make_shared<const InstanceList>();
  std::scoped_lock lock(mutex_);
  return list_;
}

std::chrono::milliseconds DiscoveryCore::staleness() const {
  if (core_->closed() || snapshot()->source != ViewSource::kServer) return std::chrono::milliseconds::max();
  return records_->staleness();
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
