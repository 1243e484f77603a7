// How the results of conclave/async.h reach the application. Its callbacks do not run once the client is closed.
#pragma once

#include <future>
#include <memory>
#include <utility>

#include "client/core.h"
#include "conclave/async.h"

namespace conclave::inline v1::internal {

template <class T>
class FutureResult {
 public:
  std::future<Result<T>> future() const { return promise_->get_future(); }
  void operator()(Result<T> result) const { promise_->set_value(std::move(result)); }

 private:
  std::shared_ptr<std::promise<Result<T>>> promise_ = std::make_shared<std::promise<Result<T>>>();
};

// The returned function does not block. It passes `done` on, so that the callback thread also destroys it.
template <class T>
Callback<T> callback_unless_closed(Core& core, Callback<T> done) {
  if (core.forked() || !done) return [](const Result<T>& /*unused*/) {};
  return [core = core.shared_from_this(), done = std::make_shared<Callback<T>>(std::move(done))](Result<T> result) {
    if (core->closed()) return;
    core->legacy_callbacks().push(
        [core, done = std::exchange(*done, nullptr), result = std::make_shared<Result<T>>(std::move(result))] {
          if (!core->closed()) done(std::move(*result));
        });
  };
}

}  // namespace conclave::inline v1::internal
