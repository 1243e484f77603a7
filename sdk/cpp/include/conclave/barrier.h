// Two ways to wait for each other.
//
// Barrier: many wait while somebody holds it, and all go on when it is released.
//
//   Barrier migration{client, "barriers/migration"};
//   auto held = migration.hold({.lease = session.lease()});  // one program: gone with its session, should it die
//   auto free = migration.wait({.timeout = 10min});          // the others
//
// DoubleBarrier: a number of sessions begin together and end together.
//
//   DoubleBarrier rounds{session, "barriers/round", 3};
//   auto inside = rounds.enter({.timeout = 30s});  // until three have come
//   ...
//   auto left = inside->leave();                   // until all have left
//
// Same keys as etcd's Go client (`recipes.Barrier`, `recipes.DoubleBarrier`), so both work together.
#pragma once

#include <memory>
#include <stop_token>
#include <string>

#include "conclave/call.h"
#include "conclave/client.h"
#include "conclave/result.h"
#include "conclave/session.h"
#include "conclave/types.h"

namespace conclave {
inline namespace v1 {

struct BarrierOptions {
  LeaseId lease{};  // the barrier goes when the lease does; zero: it stays until it is released
  CallOptions call = {};
};

// Safe from all threads. Key: `<name>`.
class Barrier {
 public:
  Barrier(const Client& client, std::string name);

  // On a cluster without exactly-once writes, a request of hold() that a stalled member applies late can hold the
  // barrier again after release(). Set a lease there, or use a new name each time.
  Status hold(BarrierOptions options = {}) const;  // kAlreadyExists: it is held
  Status release(CallOptions call = {}) const;     // whoever holds it; success, too, if nobody does
  Status wait(CallOptions call = {}) const;        // until nobody holds it, without limit unless `call` sets one

 private:
  friend struct internal::Access;
  Client client_;
  std::string name_;
};

// One of those inside: from DoubleBarrier::enter until left, destroyed (its key is removed in the background), or lost.
class [[nodiscard]] Presence {
 public:
  Presence(Presence&&) noexcept;
  Presence& operator=(Presence&&) noexcept;
  ~Presence();

  std::stop_token lost() const;  // fires when the session is lost, or within 1 s after the key is deleted
  bool held() const;             // neither lost nor left; reads the session's clock

  // Waits until all who were inside have left or are lost, without limit unless `call` sets one. A wait that ends early
  // has left all the same. kAborted: the session is lost.
  Status leave(CallOptions call = {});

 private:
  friend struct internal::Access;
  class Impl;
  explicit Presence(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

// Keys: `<name>/waiters/<lease in hex>-<n>` for each who came, and `<name>/ready` while they are inside.
class DoubleBarrier {
 public:
  DoubleBarrier(const Session& session, std::string name, int count);  // 1 or more: enter gives kInvalidArgument else
  DoubleBarrier(Session&&, std::string, int) = delete;                 // a temporary session would end at once

  // Waits until `count` have come, without limit unless `call` sets one; ends early with kAborted when the session is
  // lost. kResourceExhausted: so many have come already, and not all have left. If only some of them are still inside,
  // it first waits for those to leave. After a timeout or stop request, it withdraws within 2 s, or succeeds if its
  // round has become complete meanwhile. kMayHaveHappened: the others may have counted this participant.
  Result<Presence> enter(CallOptions call = {}) const;

 private:
  friend struct internal::Access;
  class Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace v1
}  // namespace conclave
