#include "conclave/counter.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "client/core.h"
#include "once/certain.h"

namespace conclave {
inline namespace v1 {

namespace {

constexpr std::chrono::milliseconds kAddPauseMax{200};  // between two attempts to add

Result<std::int64_t> number_in(const RangeResult& found) {
  if (found.kvs.empty()) return 0;
  const std::string& text = found.kvs.front().value;
  std::int64_t value = 0;
  const auto read = std::from_chars(text.data(), text.data() + text.size(), value);
  if (read.ec == std::errc() && read.ptr == text.data() + text.size()) return value;
  return fail(Code::kFailedPrecondition, found.kvs.front().key + " holds '" + text.substr(0, 40) + "', not a number");
}

}  // namespace

Counter::Counter(const Client& client, std::string name) : client_(client), name_(std::move(name)) {}

Result<std::int64_t> Counter::add(std::int64_t delta, CallOptions call) const {
  const auto deadline = internal::deadline_of(call, internal::Access::core(client_).call_timeout());
  internal::Backoff backoff(kAddPauseMax);
  while (true) {
    auto now = internal::read_range(internal::Access::core(client_), {.key = name_}, deadline, call.stop);
    if (!now) return fail(std::move(now.error()));
    auto value = number_in(*now);
    if (!value) return value;
    std::int64_t sum = 0;
    if (__builtin_add_overflow(*value, delta, &sum))
      return fail(Code::kOutOfRange, name_ + ": " + std::to_string(*value) + " and " + std::to_string(delta) +
                                         " overflow 64 bits when added");
    const bool exists = !now->kvs.empty();
    auto changed = internal::change_once(client_,
                                         {.key = name_,
                                          .modified = exists ? now->kvs.front().mod_revision : Revision{},
                                          .seen = now->revision,
                                          .receipt = "__" + name_,
                                          .then = {op::put(name_, std::to_string(sum), {.ignore_lease = exists})}},
                                         deadline, call.stop);
    if (!changed) return fail(std::move(changed.error()));
    if (changed->done) return sum;
    internal::pause_until(std::min(deadline, internal::after(backoff.next())), call.stop);
  }
}

Result<std::int64_t> Counter::value(CallOptions call) const {
  auto now = client_.range({.key = name_, .call = std::move(call)});
  if (!now) return fail(std::move(now.error()));
  return number_in(*now);
}

}  // namespace v1
}  // namespace conclave
