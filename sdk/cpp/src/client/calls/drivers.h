// The two ways in which a public function runs its task: block() for the method, start() for conclave/nonblocking.h.
#pragma once

#include <memory>
#include <optional>
#include <utility>

#include "client/core.h"
#include "conclave/completion.h"
#include "runtime/blocking.h"

namespace conclave::inline v1::internal {

template <class T>
Result<T> block(const Core& core, Task<Result<T>> task) {
  if (core.forked()) return fail(Core::forked_error());
  return run_blocking(std::move(task));
}

// Passes a result to the application's handler exactly once. If it is destroyed first, that is the client's end.
template <class T>
class PendingResult {
 public:
  // Returns null, and completes `done` with an error, if the client cannot take another call.
  static std::shared_ptr<PendingResult> admit(Core& core, Completion<T> done) {
    if (core.forked()) {
      std::move(done)(fail(Core::forked_error()));
      return nullptr;
    }
    Result<std::shared_ptr<void>> slot;
    if (done.runs_on() != RunsOn::kFuture) {
      slot = core.admit_pending_call();
    } else if (core.closed()) {
      slot = fail(Core::closed_error());  // also for a lock, whose session would report kAborted
    }
    auto pending = std::make_shared<PendingResult>(core, std::move(done), slot.value_or(nullptr));
    if (slot) return pending;
    pending->complete(fail(std::move(slot.error())));
    return nullptr;
  }

  PendingResult(Core& core, Completion<T> done, std::shared_ptr<void> slot)
      : core_(core.shared_from_this()), delivery_(std::make_shared<Delivery>(std::move(done), std::move(slot))) {}
  ~PendingResult() {
    if (delivery_) complete(fail(Core::closed_error()));
  }
  PendingResult(const PendingResult&) = delete;
  PendingResult& operator=(const PendingResult&) = delete;

  void complete(Result<T> result) {
    delivery_->result.emplace(std::move(result));
    const bool bypass = delivery_->done.runs_on() != RunsOn::kClientDefault;
    core_->completions().dispatch(bypass, [delivery = std::move(delivery_)] {
      delivery->slot = nullptr;
      std::move(delivery->done)(std::move(*delivery->result));  // NOLINT(bugprone-unchecked-optional-access)
    });
  }

 private:
  struct Delivery {
    Delivery(Completion<T> given, std::shared_ptr<void> taken) : done(std::move(given)), slot(std::move(taken)) {}

    Completion<T> done;
    std::shared_ptr<void> slot;
    std::optional<Result<T>> result;
  };

  const std::shared_ptr<Core> core_;
  std::shared_ptr<Delivery> delivery_;
};

template <class T>
void start(Core& core, Task<Result<T>> task, Completion<T> done) {
  if (auto pending = PendingResult<T>::admit(core, std::move(done)))
    core.operations().start(std::move(task), std::bind_front(&PendingResult<T>::complete, std::move(pending)));
}

}  // namespace conclave::inline v1::internal
