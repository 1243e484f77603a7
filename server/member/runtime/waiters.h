// Who waits for which proposal. Any thread: registered by the io thread that proposes, completed by apply, failed by
// the loop (refused, timed out, stopped). Each keeps its proposal, in case that nobody takes it and it has to be made
// again.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <unordered_map>
#include <vector>

#include "apply/applier.h"
#include "base/entry.h"
#include "base/result.h"
#include "base/thread.h"
#include "member/runtime/stage.h"

namespace member {

using Done = std::function<void(Result<apply::Message>)>;  // called once, on any thread, must not block
// Whether somebody still waits for the answer. Any thread, as long as its `done` is kept; must not block.
using Wanted = std::function<bool()>;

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
};

class Waiters {
 public:
  void add(Waiter waiter);
  void complete(uint64_t request_id, Result<apply::Message> response);  // nobody waiting: nothing
  // A command that nobody has taken yet, to be proposed now. None when it must not happen any more, because its time is
  // up or its client gave up; that was told then.
  std::optional<Command> untaken(uint64_t request_id, Time now);
  void expire(Time now);  // fails what waits too long: it may still happen
  void fail_waiting(const Error& error);
  void fail_all(const Error& error);  // and everything that comes after
  size_t size() const;

 private:
  mutable Mutex mutex_;
  std::unordered_map<uint64_t, Waiter> waiters_ GUARDED_BY(mutex_);
  std::optional<Error> ended_ GUARDED_BY(mutex_);
};

}  // namespace member
