// The handler of a call that does not block.
#pragma once

#include <concepts>
#include <cstdint>
#include <memory>
#include <type_traits>
#include <utility>

#include "conclave/result.h"

namespace conclave {
inline namespace v1 {

namespace internal {
// Where the client calls a Completion. The SDK's own handlers may choose the rules of complete_inline() for themselves.
// kFuture does so too, and the call is not counted as pending, because the application holds its future.
enum class RunsOn : std::uint8_t { kClientDefault, kCompletingThread, kFuture };
}  // namespace internal

// Owns a function that takes a Result<T>. Unlike std::function, it accepts functions that can only be moved.
template <class T>
class Completion {
 public:
  // Converts implicitly, so that a lambda can be passed wherever a Completion is expected.
  template <class Function>
  requires(!std::same_as<Function, Completion> && std::invocable<Function&, Result<T>>) Completion(Function function)
      : target_(std::make_unique<Holder<Function>>(std::move(function))) {}

  // These two are for the SDK.
  Completion(internal::RunsOn runs_on, Completion function) : target_(std::move(function.target_)), runs_on_(runs_on) {}
  internal::RunsOn runs_on() const { return runs_on_; }

  // Calls the function and then destroys it. Call it at most once.
  void operator()(Result<T> result) && { std::exchange(target_, nullptr)->call(std::move(result)); }

 private:
  struct Target {
    virtual ~Target() = default;
    virtual void call(Result<T> result) = 0;
  };

  template <class Function>
  struct Holder final : Target {
    explicit Holder(Function given) : function(std::move(given)) {}
    void call(Result<T> result) override { function(std::move(result)); }
    Function function;
  };

  std::unique_ptr<Target> target_;
  internal::RunsOn runs_on_ = internal::RunsOn::kClientDefault;
};

}  // namespace v1
}  // namespace conclave
