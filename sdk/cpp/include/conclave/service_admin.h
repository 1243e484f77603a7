// Reads the registered services once, and overrides the state of single instances, as an operator would.
//
//   const ServiceAdmin admin(client);
//   admin.set_draining("orders", "orders-1", true);
#pragma once

#include <chrono>
#include <concepts>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "conclave/call.h"
#include "conclave/client.h"
#include "conclave/discovery.h"
#include "conclave/result.h"

namespace conclave {
inline namespace v1 {

struct UnreadableRecord {
  std::string key = {};  // may be any bytes
  std::string cause = {};
};

struct ServiceInstances {
  std::string name = {};
  std::vector<Instance> instances = {};                   // by ID, with overrides applied
  std::size_t unreadable = 0;                             // records that cannot be read
  std::vector<UnreadableRecord> unreadable_records = {};  // by key, followed by invalid overrides

  // Structured bindings cover the first three fields.
  template <std::size_t Index>
  friend auto& get(std::convertible_to<ServiceInstances> auto&& service) noexcept {
    return std::get<Index>(std::tie(service.name, service.instances, service.unreadable));
  }
};

struct RegistryListing {
  std::vector<ServiceInstances> services = {};    // by name
  std::vector<UnreadableRecord> stray_keys = {};  // below the prefix, but without a valid service name
};

struct StoredOverride {
  std::string service = {};
  std::string id = {};      // may be any bytes
  std::string value = {};   // as stored; may be invalid
  bool registered = false;  // a record with this ID exists
};

// Thread-safe and cheap to copy. A timeout applies to each request.
class ServiceAdmin {
 public:
  explicit ServiceAdmin(const Client& client) : client_(client) {}
  // For records at <prefix><service>/<id>; a missing final slash is added. Each registry has its own overrides.
  static Result<ServiceAdmin> open(const Client& client, std::string_view prefix);
  const std::string& prefix() const { return prefix_; }

  // These read one revision, and need read permission on the keys below the prefix and /service-overrides/.
  Result<std::vector<ServiceInstances>> services(const CallOptions& call = {}) const;  // by name
  Result<RegistryListing> listing(const CallOptions& call = {}) const;
  Result<ServiceInstances> service(std::string_view name, const CallOptions& call = {}) const;
  // Returns the overrides of one service, or of all if `service` is empty, in key order.
  Result<std::vector<StoredOverride>> overrides(std::string_view service = {}, const CallOptions& call = {}) const;

  // An override stays until it is removed, even if the instance registers again. If the user may write the record of a
  // Registry or gateway, these also update the record's copy of the override. kNotFound: the instance is not
  // registered. kAborted: another client changed the override at the same time.
  Status set_draining(std::string_view service, std::string_view id, bool draining, const CallOptions& call = {}) const;
  // `weight` is 0 to 65535. Without it, the weight that the instance registered applies again.
  Status set_weight(std::string_view service, std::string_view id, std::optional<int> weight,
                    const CallOptions& call = {}) const;
  // Removes the whole override, even if it is invalid. kNotFound: there is neither an override nor an instance.
  Status remove_override(std::string_view service, std::string_view id, const CallOptions& call = {}) const;
  // Returns a warning if `id` has the form that a Registry generates, so that a restart ends its override's effect.
  static std::optional<std::string> restart_warning(std::string_view id);
  // Call this after changing an override. Returns a warning if callers that read only the record, such as etcd's gRPC
  // resolver, disagree with the override about whether the instance is usable; otherwise nothing. Gives the record's
  // owner `grace` to update it.
  std::optional<std::string> drain_warning(std::string_view service, std::string_view id,
                                           std::chrono::milliseconds grace = std::chrono::seconds(2),
                                           const CallOptions& call = {}) const;

 private:
  Client client_;
  std::string prefix_ = "/services/";
};

}  // namespace v1
}  // namespace conclave

template <>
struct std::tuple_size<conclave::ServiceInstances> : std::integral_constant<std::size_t, 3> {};
template <std::size_t Index>
struct std::tuple_element<Index, conclave::ServiceInstances>
    : std::remove_reference<decltype(get<Index>(std::declval<conclave::ServiceInstances&>()))> {};
