// A lease kept alive: the life of a program, as the cluster sees it.
//
// A session is lost 20 ms before *sending time of the last acknowledged keepalive + granted TTL*, on a clock that also
// runs while the machine sleeps, or at once when the server says so. Loss is final, unless
// the session was opened with `reopen`.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <stop_token>
#include <string>

#include "conclave/call.h"
#include "conclave/client.h"
#include "conclave/result.h"
#include "conclave/types.h"

namespace conclave {
inline namespace v1 {

enum class SessionState : std::uint8_t {
  kLive,
  kSuspect,  // two thirds of the TTL passed without an answer; it may still recover
  kLost,     // expired, revoked, closed or destroyed; final without `reopen`
};

struct SessionOptions {
  std::chrono::seconds ttl{10};  // 1 s to 1 day; the server may grant more
  // On a callback thread, one at a time, and only while a copy of the Session exists. Not for what must stop at once:
  // that is lost().
  std::function<void(SessionState, const std::string& why)> on_state = nullptr;
  CallOptions call = {};  // of open
  // After a loss, obtains a new lease in the background, retrying until the session is closed. on_state reports kLost,
  // then kLive. lost(), held(), state() and lease() refer to the current lease. Locks of the lost lease stay lost. A
  // Mutex, SharedMutex, Semaphore or Election waits for the new lease within the call's timeout, and queues again with
  // it.
  bool reopen = false;
  // 3 to 100. More keepalives, whose retries are also quicker, let the session survive a longer outage.
  int keepalives_per_ttl = 3;
};

class [[nodiscard]] Session {
 public:
  static Result<Session> open(const Client& client, SessionOptions options = {});
  // Copies share the session, which ends when any of them is closed. Destroying the last copy ends its waits. The
  // session itself then ends with the last Lock, MultiLock, Claim, Leadership or Presence that it has granted.
  Session(const Session&);
  Session& operator=(const Session&);
  Session(Session&&) noexcept;
  Session& operator=(Session&&) noexcept;
  ~Session();  // if that ends the session, its lease is revoked in the background

  std::stop_token lost() const;  // fires on a thread of its own
  bool held() const;             // reads the clock: exact even when no thread has run
  SessionState state() const;
  LeaseId lease() const;
  std::chrono::seconds ttl() const;  // as granted
  // Returns how long held() stays true unless another keepalive is acknowledged, or zero if the session is lost.
  std::chrono::milliseconds remaining() const;
  // Returns once held() is true, without limit unless `call` sets one. kAborted: lost, and it will not reopen.
  Status wait_ready(CallOptions call = {}) const;

  Status close(CallOptions call = {});  // revokes, waits, and tells
  void orphan();  // stops the keepalives and leaves the keys: they go when the lease expires. lost() fires then

 private:
  friend struct internal::Access;
  class Impl;
  explicit Session(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

}  // namespace v1
}  // namespace conclave
