// Ties the application's functions to the public object that they were given to. Tasks keep the state behind that
// object alive, and would otherwise run the destructors of the captures on the timer thread, where they must not block.
#pragma once

#include <functional>
#include <memory>
#include <type_traits>
#include <utility>
#include <vector>

#include "conclave/result.h"

namespace conclave::inline v1::internal {

// Its functions are destroyed with it, or when a running one returns.
class CallbackOwner {
 public:
  // Takes each of the named members out of `options`, and leaves a function that calls it while this object exists.
  template <class Options, class... Members>
  Options take(Options options, Members... members) {
    (take_one(options.*members), ...);
    return options;
  }

 private:
  template <class R, class... Arguments>
  void take_one(std::function<R(Arguments...)>& callback) {
    if (!callback) return;
    auto owned = std::make_shared<std::function<R(Arguments...)>>(std::move(callback));
    callback = [weak = std::weak_ptr(owned)](Arguments... arguments) -> R {
      if (const auto function = weak.lock()) return (*function)(std::forward<Arguments>(arguments)...);
      if constexpr (!std::is_void_v<R>) return fail(Code::kCancelled, "the callback's object was destroyed");
    };
    owned_.push_back(std::move(owned));
  }

  std::vector<std::shared_ptr<void>> owned_;
};

}  // namespace conclave::inline v1::internal
