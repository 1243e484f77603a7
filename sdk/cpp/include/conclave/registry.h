// A service's own entry, kept in the cluster as declared state: registered as soon as a member answers, again when its
// lease was lost, with its health. All registrations of one Registry share one lease, which is the registry's own.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/call.h"
#include "conclave/client.h"
#include "conclave/result.h"
#include "conclave/types.h"

namespace conclave {
inline namespace v1 {

enum class HealthLevel : std::uint8_t { kPassing, kWarning, kCritical };
std::string_view to_string(HealthLevel level) noexcept;  // "passing", as in records

struct Health {
  HealthLevel level = HealthLevel::kPassing;
  std::string reason = {};
  static Health passing() { return {}; }
  static Health warning(std::string reason) { return {HealthLevel::kWarning, std::move(reason)}; }
  static Health critical(std::string reason) { return {HealthLevel::kCritical, std::move(reason)}; }
  friend bool operator==(const Health&, const Health&) = default;
};

// Runs `check` every `every` on the registry's own health thread. A level changes after `fall` worse or `rise` better
// results in a row; the first result counts at once, and nothing is registered before it. No check: always passing. An
// exception counts as critical. The client logs each change of level as a warning.
//
// A check that has run for `timeout` is overdue. That counts as a critical result, and again every `every` until it
// returns; its own result is then ignored. The checks of a registry run one at a time, except while one is overdue.
struct HealthCheck {
  std::function<Health()> check = nullptr;
  std::chrono::milliseconds every = std::chrono::seconds(2);
  int fall = 3;
  int rise = 2;
  std::chrono::milliseconds timeout = std::chrono::seconds(30);  // positive; milliseconds::max() means no limit
};

enum class RegistrationState : std::uint8_t {
  kRegistering,  // not (or no longer) in the cluster, still trying
  kRegistered,
  kDisplaced,  // a newer instance with the same id has its place; it registers again once that one is gone
  kDraining,
  kGone,  // removed; final
};

struct ServiceOptions {
  std::string service = {};  // [A-Za-z0-9][A-Za-z0-9._-]{0,127}
  std::string id = {};       // same alphabet; empty: <host>-<pid>-<8 hex digits>
  std::string address = {};  // host name or IP address, without brackets or port; not 0.0.0.0 or ::
  std::uint16_t port = 0;
  std::string version = {};
  std::string zone = {};
  int weight = 100;  // 0 to 65535; 0 is never picked
  std::map<std::string, std::string> metadata = {};
  HealthCheck health = {};
  // Runs on a callback thread, in order. kRegistering and kDraining are repeated with each new reason for which the
  // cluster refuses the change.
  std::function<void(RegistrationState, const std::string& why)> on_state = nullptr;
  std::vector<std::string> tags = {};  // any UTF-8 text; the order is kept
};

struct DrainOptions {
  std::chrono::milliseconds grace = std::chrono::seconds(10);  // at most this long marked draining, then removed
  std::function<bool()> idle = nullptr;                        // removed earlier once this says true
  CallOptions call = {};                                       // for the calls to the cluster
};

class [[nodiscard]] Registration {
 public:
  Registration(Registration&&) noexcept;
  Registration& operator=(Registration&&) noexcept;
  // Marks the instance draining and removes it, in the background. Meanwhile it waits for a running check or callback,
  // without a limit, so that the caller can then destroy the objects that they use.
  ~Registration();

  const std::string& id() const;
  RegistrationState state() const;
  // Until registered; without a timeout for as long as it takes. kAborted: displaced for now.
  // kFailedPrecondition: gone.
  Status wait_ready(CallOptions call = {}) const;
  // These change the record and wait until the cluster has stored it. The change also applies to later
  // re-registrations. After a timeout or stop request (kMayHaveHappened), it is stored in the background. kAborted:
  // displaced for now, so repeat the call when it is registered again. kFailedPrecondition: draining or gone.
  Status set_weight(int weight, CallOptions call = {});                                     // 0 to 65535
  Status set_metadata(std::map<std::string, std::string> metadata, CallOptions call = {});  // replaces all entries
  // Marks the instance draining, waits until `idle` (asked every 50 ms) or `grace` is over, removes it. kAborted: it
  // was displaced; it ends at once and leaves the other instance's record alone. Not confirmed in time:
  // kMayHaveHappened; it is removed in the background, or expires.
  Status drain(DrainOptions options = {});
  // The same as drain() without grace. Neither waits for a running check.
  Status close(CallOptions call = {});

 private:
  friend struct internal::Access;
  friend class Registry;
  class Impl;
  explicit Registration(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

struct RegistryOptions {
  std::chrono::seconds ttl{10};  // 1 s to 1 day: how long after its end (or a pause) a program is gone from the list
};

class [[nodiscard]] Registry {
 public:
  explicit Registry(const Client& client, RegistryOptions options = {});
  Registry(Registry&&) noexcept;
  Registry& operator=(Registry&&) noexcept;
  ~Registry();  // ends its registrations too, and waits for running checks as ~Registration() does

  // Fails only for bad arguments (kInvalidArgument) and when it or its client is closed (kFailedPrecondition), or
  // if the registry is full or cannot start a thread (kResourceExhausted). The cluster may still be down.
  Result<Registration> add(ServiceOptions options);

  // Ends the registrations, and waits until the cluster has confirmed that and no check is running. Not confirmed in
  // time: kMayHaveHappened; it goes on in the background, and what is left expires. A check that outlasts the timeout
  // also causes an error, and keeps using its captures until it returns.
  Status close(CallOptions call = {});

 private:
  class Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace v1
}  // namespace conclave
