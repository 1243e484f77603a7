#include "conclave/service_catalog.h"

#include <condition_variable>
#include <optional>
#include <utility>

#include "client/view_handle.h"
#include "discovery/registry_feed.h"
#include "discovery/service_tables.h"
#include "discovery/validation.h"
#include "runtime/wait_for_stop.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1 {
namespace internal {

class CatalogCore final : public RegistrySink, public std::enable_shared_from_this<CatalogCore> {
 public:
  static constexpr const char* kClosedMessage = "the service catalog is closed";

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
    feed_->end();
    const MutexGuard lock(mutex_);
    if (!closed_) closed_ = std::move(why);
    wake_.notify_all();
  }

  Status wait_ready(const CallOptions& call) {
    if (core_->forked()) return fail(Core::forked_error());
    {
      const MutexGuard lock(mutex_);
      wait_until(wake_, mutex_, deadline_of(call, std::nullopt), call.stop,
                 [this]() CONCLAVE_REQUIRES(mutex_) { return snapshot_ || closed_; });
      if (snapshot_) return {};
      if (closed_) return fail(*closed_);
    }
    if (call.stop.stop_requested()) return fail(Code::kCancelled, "stopped by the caller");
    const Error cause = feed_->why_not_loaded();
    return fail({.code = Code::kDeadlineExceeded,
                 .message = prefix() + ": the service catalog is not loaded yet: " + cause.message,
                 .detail = cause.detail});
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

  void on_outage(const Outage& outage) override { tables_.note_outage(outage); }
  void on_list(RegistryKeys keys, std::vector<KeyValue> all) override {
    tables_.set(keys, std::move(all), BootClock::now());
  }
  void on_events(RegistryKeys keys, const std::vector<Event>& events) override {
    tables_.apply(keys, events, BootClock::now());
  }

  // Snapshots are built and freed outside the lock, so readers never wait for either.
  TimePoint on_publish(Revision revision, std::uint64_t resets) override {
    const auto previous = snapshot();
    auto next = std::make_shared<const CatalogSnapshot>(
        tables_.publish(previous ? *previous : CatalogSnapshot{}, revision, resets, BootClock::now()));
    for (std::string& complaint : tables_.take_complaints()) core_->log(LogLevel::kWarning, std::move(complaint));
    if (!previous || previous->revision != revision || previous->resets != resets ||
        previous->services != next->services) {
      const MutexGuard lock(mutex_);
      snapshot_ = std::move(next);
      wake_.notify_all();
      if (options_.on_change && !callback_queued_)
        callback_queued_ = callbacks_->post(weak_call(this, &CatalogCore::notify));
    }
    return tables_.next_publish();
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
  std::condition_variable_any wake_;
  std::shared_ptr<const CatalogSnapshot> snapshot_ CONCLAVE_GUARDED_BY(mutex_);
  std::optional<Error> closed_ CONCLAVE_GUARDED_BY(mutex_);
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
Status ServiceCatalog::wait_ready(CallOptions call) const { return impl_->view().wait_ready(call); }
std::shared_ptr<const CatalogSnapshot> ServiceCatalog::snapshot() const { return impl_->view().snapshot(); }
std::chrono::milliseconds ServiceCatalog::staleness() const { return impl_->view().staleness(); }

}  // namespace conclave::inline v1
