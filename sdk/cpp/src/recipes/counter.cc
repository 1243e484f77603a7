#include "conclave/counter.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "client/calls/drivers.h"
#include "client/calls/kv_tasks.h"
#include "client/calls/turns.h"
#include "client/calls/waits.h"
#include "client/core.h"
#include "conclave/nonblocking.h"
#include "lock/write_protocol.h"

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

internal::Task<Result<std::int64_t>> add_to_counter(internal::Core& core, std::string name, std::int64_t delta,
                                                    internal::Limit limit) {
  const auto turn = co_await take_turn(core, "add to", name, limit);
  if (!turn) co_return fail(turn.error());
  const RangeOptions key{.key = name};
  internal::Backoff backoff(kAddPauseMax);
  auto now = co_await read_range(core, key, limit);
  for (bool just_read = true;; just_read = !just_read) {
    if (!now) co_return fail(std::move(now.error()));
    auto value = number_in(*now);
    if (!value) co_return value;
    std::int64_t sum = 0;
    if (__builtin_add_overflow(*value, delta, &sum))
      co_return fail(Code::kOutOfRange, name + ": " + std::to_string(*value) + " and " + std::to_string(delta) +
                                            " overflow 64 bits when added");
    const bool exists = !now->kvs.empty();
    internal::Change change{.key = name,
                            .modified = exists ? now->kvs.front().mod_revision : Revision{},
                            .seen = now->revision,
                            .receipt = "__" + name};
    // After a restore, the same revision can belong to another value.
    if (exists) change.when.push_back(compare::value(name) == now->kvs.front().value);
    change.then.push_back(op::put(name, std::to_string(sum), {.ignore_lease = exists}));
    change.otherwise.push_back(op::range(key));
    auto changed = co_await change_once(core, change, limit);
    if (!changed) co_return fail(std::move(changed.error()));
    if (changed->done) co_return sum;
    const RangeResult* seen = changed->result.results.empty() ? nullptr : changed->result.results.front().range();
    if (just_read && seen != nullptr) {  // an attempt without a read beats a client that adds continuously
      now = *seen;
      now->revision = changed->result.revision;
      continue;
    }
    (void)co_await pause_for(core, backoff.next(), limit);  // the read reports an interruption
    now = co_await read_range(core, key, limit);
  }
}

}  // namespace

Counter::Counter(const Client& client, std::string name) : client_(client), name_(std::move(name)) {}

Result<std::int64_t> Counter::add(std::int64_t delta, CallOptions call) const {
  internal::Core& core = internal::Access::core(client_);
  return block(core, add_to_counter(core, name_, delta, internal::Limit(call, core.call_timeout())));
}

void nonblocking::add(const Counter& counter, std::int64_t delta, const CallOptions& call,
                      Completion<std::int64_t> done) {
  using internal::Access;
  internal::Core& core = Access::core(Access::client_of(counter));
  start(core, add_to_counter(core, Access::name_of(counter), delta, internal::Limit(call, core.call_timeout())),
        std::move(done));
}

Result<std::int64_t> Counter::value(CallOptions call) const {
  internal::Core& core = internal::Access::core(client_);
  const RangeOptions key{.key = name_};
  auto now = block(core, read_range(core, key, internal::Limit(call, core.call_timeout())));
  if (!now) return fail(std::move(now.error()));
  return number_in(*now);
}

}  // namespace v1
}  // namespace conclave
