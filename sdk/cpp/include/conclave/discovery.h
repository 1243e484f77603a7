// The instances of one service, kept up to date in memory, and a choice among them.
//
// It opens whatever the state of the cluster, and goes on through restarts and changes of member: an instance that
// registers, changes or expires is seen as soon as the server tells. Nobody to ask is no error of a list that is there.
#pragma once

#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "conclave/call.h"
#include "conclave/client.h"
#include "conclave/registry.h"
#include "conclave/result.h"
#include "conclave/types.h"

namespace conclave {
inline namespace v1 {

struct Instance {
  std::string id = {};
  std::string service = {};
  std::string address = {};
  std::uint16_t port = 0;
  std::string version = {};
  std::string zone = {};
  int weight = 100;
  std::map<std::string, std::string> metadata = {};
  Health health = {};
  bool draining = false;
  std::string start = {};
  std::int64_t started_ms = 0;
  bool expiry_protected = false;  // it has expired, but stays listed for a while: see ExpiryProtection
  std::vector<std::string> tags = {};
  bool health_unknown = false;  // it is expiry_protected, or no gateway runs its check
  // It is not usable only because its health is unknown, while another instance in its list is known to be usable.
  bool standby = false;
  std::string host_port() const;             // "10.0.0.7:8080", "[fd00::7]:8080"
  bool has_tag(std::string_view tag) const;  // ignores ASCII letter case
  bool usable() const { return health.level != HealthLevel::kCritical && !draining && weight > 0 && !standby; }

  // Structured bindings cover the fields before `tags`.
  template <std::size_t Index>
  friend auto& get(std::convertible_to<Instance> auto&& of) noexcept {
    return std::get<Index>(std::tie(of.id, of.service, of.address, of.port, of.version, of.zone, of.weight, of.metadata,
                                    of.health, of.draining, of.start, of.started_ms, of.expiry_protected));
  }
};

// Selects instances. All conditions must hold; an empty filter matches every instance.
struct InstanceFilter {
  std::string version = {};                          // exact, or a prefix followed by `*`, such as "2.*"
  std::map<std::string, std::string> metadata = {};  // entries that the instance must have
  std::vector<std::string> tags = {};                // tags that the instance must have, in any letter case
  bool matches(const Instance& instance) const;
};

enum class ViewSource : std::uint8_t { kNone, kServer, kDisk };

// Immutable, of one revision. What an operator put at /service-overrides/<service>/<id> (`weight`, `draining`,
// `health`, `metadata`, named as in a record) is laid over the instances; it is followed by a watch of its own, so a
// change of both at once is seen one after the other.
struct InstanceList {
  std::vector<Instance> instances = {};  // by id
  // Records that cannot be read, each logged once. An instance that was known before stays as it was.
  std::size_t unreadable = 0;
  Revision revision{};
  ViewSource source = ViewSource::kNone;
  // How often since the first list the history was replaced: by a cluster restored from older data, or another one.
  // Only then `revision` goes back.
  std::uint64_t resets = 0;
};

// Each heeds the weights: an instance of weight 200 gets twice as much as one of 100.
enum class Balancer : std::uint8_t {
  kRoundRobin,
  kLeastPending,  // the one with the fewest picks in use for its weight
  kRandom,
  kConsistentHash,  // by PickOptions::hash_key, which each pick must have
};

struct PickOptions {
  // Picks with the same key get the same instance, in all programs with the same list; when the list changes, only the
  // keys of what came or went move. It goes before the balancer's own choice; with kLeastPending an instance with over
  // 1.25 times its share of the pending picks is passed over for the key's next one.
  std::string hash_key = {};
  std::vector<std::string> exclude = {};  // ids
  InstanceFilter filter = {};             // applies in addition to DiscoveryOptions::filter
};

// An instance in use. Counts as pending until destroyed.
class [[nodiscard]] Pick {
 public:
  Pick(Pick&&) noexcept;
  Pick& operator=(Pick&&) noexcept;
  ~Pick();
  const Instance& instance() const;
  // The call did not work; at most once effective. Three in a row keep the instance out for 10 s, never more than half
  // of the list at once. A Pick destroyed without it was a success.
  void failed();

 private:
  friend class Discovery;
  class Impl;
  explicit Pick(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

// Many instances that expire at once are more often a fault between them and the cluster than the end of them all. When
// more than `share` of a list of at least 4 goes within 10 s without having been marked draining, those stay in the
// list for `keep_for`, marked `expiry_protected`.
//
// After the view's own outage, expired instances of a list of any size stay until 20 s after it has reconnected, or
// `keep_for` if that is shorter. A share of 1 turns both rules off.
//
// A protected instance is picked only if no instance that matches the pick is known to be usable.
struct ExpiryProtection {
  double share = 0.5;
  std::chrono::milliseconds keep_for = std::chrono::seconds(60);
};

struct DiscoveryOptions {
  std::string service = {};
  Balancer balancer = Balancer::kRoundRobin;
  std::string zone = {};  // instances of this zone are preferred while one of them can be picked
  // The last list from the server, kept on disk (a folder that exists), for a start without any member: used when none
  // has answered within half of wait_ready's timeout (or of the client's call_timeout); `source` says so. That it
  // cannot be written is only logged (ClientOptions::log).
  std::string cache_file = {};
  // On a callback thread; conflated: a slow one sees the newest. snapshot() is at least as new inside it.
  std::function<void(const std::shared_ptr<const InstanceList>& now)> on_change = nullptr;
  ExpiryProtection protection = {};
  // on_change waits for so much quiet, at most ten times as long. snapshot() and pick() do not wait for it.
  std::chrono::milliseconds settle{100};
  InstanceFilter filter = {};         // other instances are left out of snapshot(), on_change and pick()
  std::string prefix = "/services/";  // records are at <prefix><service>/<id>; a missing final slash is added
};

class [[nodiscard]] Discovery {
 public:
  static Result<Discovery> open(const Client& client, DiscoveryOptions options);
  Discovery(Discovery&&) noexcept;
  Discovery& operator=(Discovery&&) noexcept;
  ~Discovery();

  // Until there is a list, from the server or from disk; without a timeout for as long as it takes.
  Status wait_ready(CallOptions call = {}) const;
  std::shared_ptr<const InstanceList> snapshot() const;  // never null
  // How long the view has been unable to follow the cluster, counted from when the client noticed. Zero while it
  // follows, and during the first second. milliseconds::max() until a member has responded, even with a list from the
  // cache file, and after the client is closed.
  std::chrono::milliseconds staleness() const;
  // In memory, never blocks. kUnavailable: nobody to call. kInvalidArgument: kConsistentHash without a hash_key.
  Result<Pick> pick(PickOptions options = {}) const;

 private:
  friend struct internal::Access;
  class Impl;
  explicit Discovery(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

// Returns the sorted names of the services that have at least one record, whatever its health.
Result<std::vector<std::string>> list_services(const Client& client, CallOptions call = {});

}  // namespace v1
}  // namespace conclave

template <>
struct std::tuple_size<conclave::Instance> : std::integral_constant<std::size_t, 13> {};
template <std::size_t Index>
struct std::tuple_element<Index, conclave::Instance>
    : std::remove_reference<decltype(get<Index>(std::declval<conclave::Instance&>()))> {};
