// Callbacks that do not keep their object alive.
#pragma once

#include <functional>
#include <utility>

namespace conclave::inline v1::internal {

// The result invokes `function` on the object with `bound` and its own arguments, unless the object is gone.
template <class T, class Function, class... Bound>
auto weak_call(T* object, Function function, Bound... bound) {
  return [weak = object->weak_from_this(), function = std::move(function), bound...](auto&&... arguments) {
    if (const auto self = weak.lock())
      (void)std::invoke(function, *self, bound..., std::forward<decltype(arguments)>(arguments)...);
  };
}

}  // namespace conclave::inline v1::internal
