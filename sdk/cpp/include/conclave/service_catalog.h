// All services of a registry, kept up to date in memory with the rules of Discovery. For proxies and gateways.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "conclave/call.h"
#include "conclave/client.h"
#include "conclave/discovery.h"
#include "conclave/result.h"

namespace conclave {
inline namespace v1 {

// Immutable. Successive snapshots share the list of a service that did not change, so a list has the revision at
// which it was built.
struct CatalogSnapshot {
  // By name: the services that have an instance or an unreadable record.
  std::map<std::string, std::shared_ptr<const InstanceList>, std::less<>> services = {};
  Revision revision{};       // of the records
  std::uint64_t resets = 0;  // see InstanceList
};

// An instance whose record expired or was deleted without draining first: it crashed, or could not reach the cluster.
struct LostInstance {
  std::string service = {};
  std::string id = {};
  std::uint64_t number = 0;          // counts the catalog's losses, from 1
  std::chrono::milliseconds age{0};  // since the catalog noticed the loss
};

struct ServiceCatalogOptions {
  std::string prefix = "/services/";  // records are at <prefix><service>/<id>
  ExpiryProtection protection = {};
  // On a callback thread, starting with the first load. A slow callback skips to the newest snapshot.
  std::function<void(const std::shared_ptr<const CatalogSnapshot>& now)> on_change = nullptr;
};

// Needs read permission for the records and their overrides; without either, it does not load.
class [[nodiscard]] ServiceCatalog {
 public:
  static Result<ServiceCatalog> open(const Client& client, ServiceCatalogOptions options = {});
  ServiceCatalog(ServiceCatalog&&) noexcept;
  ServiceCatalog& operator=(ServiceCatalog&&) noexcept;
  ~ServiceCatalog();

  const std::string& prefix() const;                        // with its final slash
  Status wait_ready(CallOptions call = {}) const;           // after a timeout, the error names the cause
  std::shared_ptr<const CatalogSnapshot> snapshot() const;  // null before the first load
  std::chrono::milliseconds staleness() const;              // see Discovery::staleness()

  // Blocks until snapshot() includes every change of records and overrides that was committed before the call. It does
  // not wait for on_change. Fails without a quorum, or after the timeout, which defaults to the client's call_timeout.
  Status sync(CallOptions call = {}) const;

  // Returns the last 1,000 losses, oldest first, including instances that are protected or have registered again.
  // Records without a lease or a `start`, and those that disappear in a compacted or restored history, do not count.
  std::vector<LostInstance> lost_instances() const;

 private:
  friend struct internal::Access;
  class Impl;
  explicit ServiceCatalog(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

}  // namespace v1
}  // namespace conclave
