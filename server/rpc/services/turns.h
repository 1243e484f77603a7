// Turns at a lock or in an election, as etcd's client package `concurrency` takes them: each candidate has a key below
// "<name>/" that is named after its lease, and the one that was created first has its turn. So these services, Go's
// clients and our SDK exclude each other.
//
// A candidate whose turn has not come watches the one key before its own. All these watches are in one stream of the
// hub, which one thread reads. Who gave up waiting (its connection closed, its deadline passed) has its key removed,
// some 100 ms later.
//
// Calls with the same lease share a key, and a stalled member can remove it long after the client has repeated its call
// elsewhere. A call therefore claims an existing key by rewriting it, and wins or removes the key only while its own
// write is the latest. It never removes a key that was already first when it claimed it: another call may have won.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "api/rpc.pb.h"
#include "auth/errors.h"
#include "base/result.h"
#include "http/router/handler.h"
#include "member/member.h"

namespace rpc {

// A key in a queue.
struct Place {
  std::string prefix;   // "<name>/"
  std::string key;      // below it
  int64_t created = 0;  // the key's create revision; 0: it is not known to exist
  int64_t entered = 0;  // the store's revision when the call asked for it
  int64_t claimed = 0;  // the mod revision at which this call may remove the key; 0: at none
  int64_t lease = 0;
  bool own_lease = false;  // granted for this call, and revoked with it
};

class Turns {
 public:
  static constexpr size_t kCallsMax = 20'000;  // at a time; beyond: "etcdserver: too many requests"

  Turns(member::Member& member, size_t request_bytes_max);
  ~Turns();
  Turns(const Turns&) = delete;
  Turns& operator=(const Turns&) = delete;

  void start();
  // Fails the calls that wait with Unavailable. Their keys stay: a client that asks another member with the same lease
  // has not lost its place. Before the front end stops, which waits for calls.
  void stop();

  // Answers a call that has its turn; `revision` is the store's when that showed. Any thread.
  using Won = std::function<void(const Place& place, int64_t revision, http::Reply reply)>;
  struct Candidate {
    std::string name;
    int64_t lease = 0;       // 0: one of 60 s is granted
    std::string value = {};  // of the key, if it is made now
    bool set_value = false;  // also of one that this lease has there already
    const char* lost = "";   // what the call hears if its key is gone when its turn comes
    Won won;
    std::string user = {};  // the caller, as in http::CallInfo
    uint64_t auth_revision = 0;
  };
  // Errors have the code Unknown, as etcd's: there the services are clients of their own server.
  void enter(Candidate candidate, http::Reply reply);

 private:
  class Queue;
  const std::shared_ptr<Queue> queue_;  // calls on their way through the log know it, too
};

// The key below `prefix` that has its turn.
etcdserverpb::RangeRequest first_created(const std::string& prefix);
std::string end_of_prefix(const std::string& prefix);  // of one that ends with a slash

// `command` only if the key was created at that revision: what a leader does to its own key.
conclavepb::Entry if_created_at(int64_t revision, const std::string& key, etcdserverpb::RequestOp command);

// Fails the call and returns true if its client has closed the connection. A member that was frozen reads such requests
// long after the client has repeated them elsewhere, when the same key may stand for a later lock or term. A client
// that has only closed its sending side looks the same, and receives the error.
inline bool refuse_if_abandoned(http::Reply& reply) {
  if (reply.surely_wanted()) return false;
  reply.fail(Code::kCancelled, member::kErrorCancelled);
  return true;
}

// Access errors keep their code, so that clients log in again.
inline tl::unexpected<Error> unknown(const Error& error) {
  return ::fail(auth::is_access_error(error) ? error.code : Code::kUnknown, error.message, error.cause);
}

}  // namespace rpc
