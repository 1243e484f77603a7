#include "conclave/service_catalog.h"

#include <deque>
#include <optional>
#include <tuple>
#include <utility>

#include "client/calls/waits.h"
#include "client/view_handle.h"
#include "conclave/nonblocking.h"
#include "discovery/registry_feed.h"
#include "discovery/service_tables.h"
#include "discovery/validation.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1 {
namespace internal {

class CatalogCore final : public RegistrySink, public std::enable_shared_from_this<CatalogCore> {
 public:
  static constexpr const char* kClosedMessage = "the service catalog is closed";
  static constexpr std::tuple kCallbacks{&ServiceCatalogOptions::on_change};

  CatalogCore(std::shared_ptr<Core> core, ServiceCatalogOptions options)
      : core_(std::move(core)),
        options_(std::move(options)),
        callbacks_(core_->callback_queue("catalog of " + prefix())),
        feed_(std::make_shared<RegistryFeed>(
            core_, *this,
            RegistryFeed::Options{.records = prefix(), .overrides = overrides_root(prefix()), .page_keys = kPageKeys})),
        tables_(prefix(), options_.protection) {}

  const std::string& prefix() const { return options_.prefix; }
  void start() { feed_->start(); }
  void end_callbacks() { callbacks_->close(); }

  void close(Error why) {
    {
      const MutexGuard lock(mutex_);
      if (!closed_) closed_ = std::move(why);
      changed_.notify();
    }
    feed_->end();  // last, so that a pending sync() finds the reason
  }

  Task<Status> wait_ready(Limit limit) {
    const auto decided = [this] { return readiness().has_value(); };
    const Status waited = co_await wait_until(*core_, changed_, decided, limit);
    if (auto result = readiness()) co_return std::move(*result);
    const Error cause = feed_->why_not_loaded();
    co_return fail(explain_timeout(
        waited.error(), prefix() + ": the service catalog is not loaded yet: " + cause.message, cause.detail));
  }

  Task<Status> sync(Limit limit) {
    const Status synced = co_await feed_->sync(limit);
    if (synced) co_return Status();
    const MutexGuard lock(mutex_);
    co_return fail(closed_.value_or(synced.error()));
  }

  std::vector<LostInstance> lost_instances() {
    if (core_->forked()) return {};
    const MutexGuard lock(mutex_);
    const TimePoint now = BootClock::now();
    std::vector<LostInstance> all;
    all.reserve(losses_.size());
    for (const auto& [loss, at] : losses_)
      all.emplace_back(loss).age = std::chrono::duration_cast<std::chrono::milliseconds>(now - at);
    return all;
  }

  std::shared_ptr<const CatalogSnapshot> snapshot() {
    if (core_->forked()) return nullptr;
    const MutexGuard lock(mutex_);
    return snapshot_;
  }

  std::chrono::milliseconds staleness() {
    return core_->closed() || !snapshot() ? std::chrono::milliseconds::max() : feed_->staleness();
  }

 private:
  static constexpr std::int64_t kPageKeys = 1000;
  static constexpr std::size_t kLossesMax = 1000;

  std::optional<Status> readiness() {
    const MutexGuard lock(mutex_);
    if (snapshot_) return Status();
    return closed_ ? std::optional<Status>(fail(*closed_)) : std::nullopt;
  }

  void on_outage(const Outage& outage) override { tables_.note_outage(outage); }
  void on_list(RegistryKeys keys, std::vector<KeyValue> all) override {
    tables_.set(keys, std::move(all), BootClock::now());
  }
  void on_events(RegistryKeys keys, const std::vector<Event>& events) override {
    const TimePoint now = BootClock::now();
    tables_.apply(keys, events, now, [&](const Instance& instance) {
      const MutexGuard lock(mutex_);
      const std::uint64_t number = losses_.empty() ? 1 : losses_.back().first.number + 1;
      losses_.emplace_back(LostInstance{.service = instance.service, .id = instance.id, .number = number}, now);
      if (losses_.size() > kLossesMax) losses_.pop_front();
    });
  }

  // Snapshots are built and freed outside the lock, so readers never wait for either.
  Publication on_publish(Revision revision, std::uint64_t resets) override {
    const auto previous = snapshot();
    auto next = std::make_shared<const CatalogSnapshot>(
        tables_.publish(previous ? *previous : CatalogSnapshot{}, revision, resets, BootClock::now()));
    for (std::string& complaint : tables_.take_complaints()) core_->log(LogLevel::kWarning, std::move(complaint));
    if (!previous || previous->revision != revision || previous->resets != resets ||
        previous->services != next->services) {
      const MutexGuard lock(mutex_);
      snapshot_ = std::move(next);
      changed_.notify();
      if (options_.on_change && !callback_queued_)
        callback_queued_ = callbacks_->post(weak_call(this, &CatalogCore::notify));
    }
    return {.entries = tables_.entries_copied(), .next = tables_.next_publish()};
  }

  void notify() {
    std::shared_ptr<const CatalogSnapshot> newest;
    {
      const MutexGuard lock(mutex_);
      callback_queued_ = false;
      newest = snapshot_;
    }
    options_.on_change(newest);
  }

  const std::shared_ptr<Core> core_;
  const ServiceCatalogOptions options_;
  const std::unique_ptr<CallbackQueue> callbacks_;
  const std::shared_ptr<RegistryFeed> feed_;
  ServiceTables tables_;  // used only in calls from the feed

  AnnotatedMutex mutex_;
  Condition changed_;
  std::shared_ptr<const CatalogSnapshot> snapshot_ CONCLAVE_GUARDED_BY(mutex_);
  std::optional<Error> closed_ CONCLAVE_GUARDED_BY(mutex_);
  std::deque<std::pair<LostInstance, TimePoint>> losses_ CONCLAVE_GUARDED_BY(mutex_);
  bool callback_queued_ CONCLAVE_GUARDED_BY(mutex_) = false;
};

}  // namespace internal

class ServiceCatalog::Impl : public internal::ViewHandle<internal::CatalogCore> {
  using ViewHandle::ViewHandle;
};

ServiceCatalog::ServiceCatalog(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
ServiceCatalog::ServiceCatalog(ServiceCatalog&&) noexcept = default;
ServiceCatalog& ServiceCatalog::operator=(ServiceCatalog&&) noexcept = default;
ServiceCatalog::~ServiceCatalog() = default;

Result<ServiceCatalog> ServiceCatalog::open(const Client& client, ServiceCatalogOptions options) {
  auto prefix = internal::normalize_registry_prefix(options.prefix);
  if (!prefix) return fail(std::move(prefix.error()));
  options.prefix = std::move(*prefix);
  if (auto valid = internal::check_protection(options.protection); !valid) return fail(std::move(valid.error()));
  const auto& handle = internal::Access::handle(client);
  if (handle->core()->closed()) return fail(handle->core()->why_closed());
  return ServiceCatalog(internal::make_homebound<Impl>(handle, std::move(options)));
}

const std::string& ServiceCatalog::prefix() const { return impl_->view().prefix(); }
Status ServiceCatalog::wait_ready(CallOptions call) const { return impl_->wait_ready(call); }

void nonblocking::wait_ready(const ServiceCatalog& catalog, const CallOptions& call, Completion<void> done) {
  internal::Access::impl(catalog).wait_ready(call, std::move(done));
}

Status ServiceCatalog::sync(CallOptions call) const { return impl_->sync(call); }

void nonblocking::sync(const ServiceCatalog& catalog, const CallOptions& call, Completion<void> done) {
  internal::Access::impl(catalog).sync(call, std::move(done));
}

std::vector<LostInstance> ServiceCatalog::lost_instances() const { return impl_->view().lost_instances(); }
std::shared_ptr<const CatalogSnapshot> ServiceCatalog::snapshot() const { return impl_->view().snapshot(); }
std::chrono::milliseconds ServiceCatalog::staleness() const { return impl_->view().staleness(); }

}  // namespace conclave::inline v1
