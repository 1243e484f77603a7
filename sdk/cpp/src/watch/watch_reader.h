// The reading side of a watch: a queue of batches, and the waits for it.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "client/core.h"
#include "conclave/watch.h"
#include "runtime/condition.h"
#include "runtime/guarded.h"
#include "runtime/limit.h"
#include "runtime/task.h"

namespace conclave::inline v1::internal {

// Thread-safe.
class WatchReader {
 public:
  explicit WatchReader(std::shared_ptr<Core> core) : core_(std::move(core)) {}
  virtual ~WatchReader() = default;
  WatchReader(const WatchReader&) = delete;
  WatchReader& operator=(const WatchReader&) = delete;

  // For a watch without a start revision, before start(): makes it see all writes that the client begins from now on.
  static void precede_writes(const std::shared_ptr<WatchReader>& watch);

  virtual void start() = 0;
  virtual void end(Error why) = 0;  // only the first call has an effect

  virtual std::optional<WatchBatch> try_next() = 0;
  virtual bool has_batch() const = 0;
  virtual std::optional<Error> ended() const = 0;  // once the queue is empty
  virtual bool ready() const = 0;                  // a member has accepted it

  // As in Watch.
  virtual Revision synced() const = 0;
  virtual ResponseHeader header() const = 0;
  virtual std::chrono::milliseconds lag() const = 0;
  virtual void request_progress() const = 0;
  Task<Result<WatchBatch>> next(Limit limit);
  Task<Status> wait_ready(Limit limit);

  // `listener` runs after a batch was queued or the watch ended, on a transport or timer thread. It must not block.
  void set_listener(std::function<void()> listener) CONCLAVE_EXCLUDES(listener_mutex_);

  Core& core() const { return *core_; }

 protected:
  virtual void start_after(Revision revision, std::uint64_t epoch) = 0;  // see WatchStarts::StartAfter
  void notify() CONCLAVE_EXCLUDES(listener_mutex_);  // only once the watch knows its first revision, or has ended

  const std::shared_ptr<Core> core_;

 private:
  Error explain(Error interruption) const;

  std::atomic<std::uint64_t> start_number_{0};  // in WatchStarts, or zero
  Condition changed_;
  AnnotatedMutex listener_mutex_;
  std::function<void()> listener_ CONCLAVE_GUARDED_BY(listener_mutex_);
};

}  // namespace conclave::inline v1::internal
