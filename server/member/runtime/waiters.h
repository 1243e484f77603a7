// Who waits for which proposal. Any thread: registered by the io thread that proposes, completed by apply, failed by
// the loop (refused, timed out, stopped). Each keeps its proposal, in case that nobody takes it and it has to be made
// again.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <unordered_map>
#include <vector>

#include "api/entry.pb.h"
#include "apply/applier.h"
#include "base/entry.h"
#include "base/result.h"
#include "base/thread.h"
#include "member/runtime/stage.h"

namespace member {

using Done = std::function<void(Result<apply::Message>)>;  // called once, on any thread, must not block
// Whether somebody still waits for the answer. Any thread, as long as its `done` is kept; must not block.
using Wanted = std::function<bool()>;
using Propose = std::function<void(conclavepb::Entry, Done, Wanted)>;

// Something for the log.
struct Command {
  uint64_t request_id = 0;  // 0: nobody waits
  EntryType type = EntryType::kCommand;
  std::shared_ptr<const Bytes> data;
  uint64_t from = 0;  // the member whose client asks; 0: this one
};

struct Waiter {
  Command command;
  Time deadline{};
  Done done;
  Wanted wanted = {};  // none: it is
  struct Forwarded {
    uint64_t leader = 0;
    uint64_t term = 0;
    bool connection_lost = false;
  };
  std::optional<Forwarded> forwarded = {};
};

class Waiters {
 public:
  void add(Waiter waiter);
  void complete(uint64_t request_id, Result<apply::Message> response);  // nobody waiting: nothing
  // A command that nobody has taken yet, to be proposed now. None when it must not happen any more, because its time is
  // up or its client gave up; that was told then.
  std::optional<Command> untaken(uint64_t request_id, Time now);
  void expire(Time now);  // fails what waits too long: it may still happen
  // A forwarded command fails before its deadline once the connection to its leader was lost and an entry of a later
  // term is applied: neither its entry nor a refusal is likely to arrive. Its outcome is unknown, because that member
  // could still receive it and lead again.
  void forwarded(uint64_t request_id, uint64_t leader, uint64_t term);
  void connection_lost(uint64_t peer);
  void applied(uint64_t term);  // call after completing the applied entries
  void fail_waiting(const Error& error);
  void fail_all(const Error& error);  // and everything that comes after
  bool contains(uint64_t request_id) const;
  size_t size() const;

 private:
  void fail_orphans() EXCLUDES(mutex_);

  mutable Mutex mutex_;
  std::unordered_map<uint64_t, Waiter> waiters_ GUARDED_BY(mutex_);
  std::optional<Error> ended_ GUARDED_BY(mutex_);
  uint64_t applied_term_ GUARDED_BY(mutex_) = 0;
};

}  // namespace member
