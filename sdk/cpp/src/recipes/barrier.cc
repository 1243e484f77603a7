#include "conclave/barrier.h"

#include <utility>

#include "client/core.h"
#include "once/certain.h"
#include "runtime/random.h"

namespace conclave {
inline namespace v1 {

namespace {
constexpr std::size_t kMarkDigits = 16;
}

Barrier::Barrier(const Client& client, std::string name) : client_(client), name_(std::move(name)) {}

// The value, which nobody else reads, tells our own key from another's when the first answer is lost.
Status Barrier::hold(BarrierOptions options) const {
  const std::string mark = internal::random_hex(kMarkDigits);
  const auto deadline = internal::deadline_of(options.call, internal::Access::core(client_).call_timeout());
  Txn txn;
  txn.when(compare::missing(name_)).then(op::put(name_, mark, {.lease = options.lease})).otherwise(op::get(name_));
  auto done = internal::commit_repeatable(internal::Access::core(client_), txn, deadline, options.call.stop);
  if (!done) return fail(std::move(done.error()));
  if (done->result.succeeded) return {};
  const RangeResult* now = done->result.results.empty() ? nullptr : done->result.results.front().range();
  if (now != nullptr && !now->kvs.empty() && now->kvs.front().value == mark) return {};
  return fail(Code::kAlreadyExists, name_ + " is held already");
}

// Only what is there now: a repeated removal must not hit the next one who holds it.
Status Barrier::release(CallOptions call) const {
  const auto deadline = internal::deadline_of(call, internal::Access::core(client_).call_timeout());
  auto now =
      internal::read_range(internal::Access::core(client_), {.key = name_, .keys_only = true}, deadline, call.stop);
  if (!now) return fail(std::move(now.error()));
  if (now->kvs.empty()) return {};
  auto done = internal::commit_repeatable(
      internal::Access::core(client_),
      Txn().when(compare::create_revision(name_) == now->kvs.front().create_revision).then(op::del(name_)), deadline,
      call.stop);
  if (!done) return fail(std::move(done.error()));
  return {};
}

Status Barrier::wait(CallOptions call) const {
  const auto deadline = internal::deadline_of(call, std::nullopt);
  while (true) {
    auto now =
        internal::read_range(internal::Access::core(client_), {.key = name_, .keys_only = true}, deadline, call.stop);
    if (!now) return fail(std::move(now.error()));
    if (now->kvs.empty()) return {};
    auto change = internal::next_change(
        client_, {.key = name_, .from = Revision{number(now->revision) + 1}, .puts = false}, deadline, call.stop);
    if (!change) return fail(std::move(change.error()));
    if (!change->gap) return {};
  }
}

}  // namespace v1
}  // namespace conclave
