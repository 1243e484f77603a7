// The changes of a key or range, each exactly once and in order, through restarts of the server and changes of member.
//
// The watches of a client share connections: one for up to 500 of them when things are quiet, and at most 16 more while
// watches come and go.
//
//   auto watch = Watch::open(client, {.key = "app/", .prefix = true});
//   while (auto batch = watch->next({.stop = stop})) { /* batch->gap, then batch->events: all of one revision */ }
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "conclave/call.h"
#include "conclave/client.h"
#include "conclave/result.h"
#include "conclave/types.h"

namespace conclave {
inline namespace v1 {

enum class EventType : std::uint8_t { kPut, kDelete };

struct Event {
  EventType type = EventType::kPut;
  KeyValue kv = {};                                 // of a delete: key and mod_revision only
  std::optional<KeyValue> previous = std::nullopt;  // with `prev_kv`, unless compacted
  // Not seen, but found out after a gap (WatchOptions::relist): the key is different from what was known. A put has the
  // key as it is now, a delete the revision at which the key was missing.
  bool synthetic = false;
  bool created() const { return type == EventType::kPut && kv.create_revision == kv.mod_revision; }
};

// Events were lost: the history was compacted, or replaced by another one, whose revisions may be lower, or the events
// of one revision exceed 256 MiB. Read the range again, or have that done with `relist`.
struct Gap {
  Revision after{};   // the last revision before the hole
  Revision resume{};  // events from this revision on follow, none of them missing
  std::string reason = {};
};

struct WatchBatch {
  std::optional<Gap> gap = std::nullopt;  // comes before the events of this batch
  Revision revision{};                    // of all events of this batch; synthetic ones: at which they hold
  std::vector<Event> events = {};         // empty only when there is a gap
};

struct WatchOptions {
  std::string key = {};
  PrefixFlag prefix = false;
  std::string range_end = {};  // as in RangeOptions
  Revision from{};             // the first revision wanted; zero: from now on, see Watch::open
  bool prev_kv = false;
  bool puts = true;  // false: leave out puts
  bool deletes = true;
  // After a gap, read the range again and tell the difference as synthetic events, in the batch that has the gap. Costs
  // memory for each key (not its value) and a read of the range at the start. Not with `puts` or `deletes` left out.
  bool relist = false;
};

class [[nodiscard]] Watch {
 public:
  // Returns at once; the watch starts as soon as a member answers and lives until it is closed or destroyed.
  // Without `from`, it sees every write that `client` starts after this call, and all others once it is ready.
  static Result<Watch> open(const Client& client, WatchOptions options);
  Watch(Watch&&) noexcept;
  Watch& operator=(Watch&&) noexcept;
  ~Watch();

  // Waits until a member has accepted the watch: from then on it sees the writes of every client.
  Status wait_ready(CallOptions call = {}) const;

  // The next revision with events, or the next gap. Without a timeout it waits for ever. Errors end the wait, not the
  // watch, but kFailedPrecondition (closed) and what the server refuses for good (kNeverWorks). One thread at a time.
  Result<WatchBatch> next(CallOptions call = {});

  // All events up to this revision have been handed out by next().
  Revision synced() const;

  // Without events, synced() advances every 15 s. This makes it advance about 0.5 s after the watch has caught up, so
  // that a reader of history finds its end. Returns at once; repeat it while you wait. It has no effect before the
  // watch is ready, on etcd, through an HTTP proxy, or with the cpprestsdk transport.
  void request_progress() const;

  // The header of the latest message with events, which next() may not have returned yet. All zero before the first.
  ResponseHeader header() const;

  // How long ago a member last said that there was nothing more to tell than what is here (next() may still have to
  // hand it out). Where nothing happens it says so every 15 s; a larger value means that the watch is cut off or
  // behind, or that no member has a leader.
  std::chrono::milliseconds lag() const;

  void close();  // next() then gives kFailedPrecondition

 private:
  friend struct internal::Access;
  class Impl;
  explicit Watch(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

using WatchHandler = std::function<void(const WatchBatch&)>;

// The pushed form: `handler` runs on a callback thread, one batch at a time and in order, until the subscription is
// destroyed. A slow handler slows its own subscription only. `on_end` tells when the server refuses the watch for good.
// It begins as a watch does; see Watch::open.
class [[nodiscard]] Subscription {
 public:
  Subscription(Subscription&&) noexcept;
  Subscription& operator=(Subscription&&) noexcept;
  ~Subscription();  // waits for a running handler, except from inside it

  Status wait_ready(CallOptions call = {}) const;

 private:
  friend struct internal::Access;
  class Impl;
  explicit Subscription(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

Result<Subscription> subscribe(const Client& client, WatchOptions options, WatchHandler handler,
                               std::function<void(const Error&)> on_end = nullptr);

}  // namespace v1
}  // namespace conclave
