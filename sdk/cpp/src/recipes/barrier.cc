#include "conclave/barrier.h"

#include <utility>

#include "client/calls/drivers.h"
#include "client/calls/kv_tasks.h"
#include "conclave/nonblocking.h"
#include "lock/write_protocol.h"
#include "watch/changes.h"

namespace conclave {
inline namespace v1 {

namespace internal {
namespace {

Task<Status> hold_barrier(Core& core, std::string name, LeaseId lease, Limit limit) {
  const auto protocol = co_await choose_protocol(core, limit);
  if (!protocol) co_return fail(protocol.error());
  co_return co_await (*protocol)->create(core, name, lease, limit);
}

// Deletes only the key that exists now, so that a repeated request spares the next holder.
Task<Status> release_barrier(Core& core, std::string name, Limit limit) {
  const RangeOptions key{.key = name, .keys_only = true};
  auto now = co_await read_range(core, key, limit);
  if (!now) co_return fail(std::move(now.error()));
  Revision created = now->kvs.empty() ? Revision{} : now->kvs.front().create_revision;
  while (created != Revision{}) {
    Txn txn;
    txn.when(compare::create_revision(name) == created).then(op::del(name)).otherwise(op::range(key));
    auto done = co_await commit_repeatable(core, txn, limit);
    if (!done) co_return fail(std::move(done.error()));
    const RangeResult* other = done->result.results.empty() ? nullptr : done->result.results.front().range();
    if (other == nullptr || other->kvs.empty() || other->kvs.front().create_revision > created) break;
    created = other->kvs.front().create_revision;  // a restore has brought back an older key
  }
  co_return Status();
}

Task<Status> wait_at_barrier(Core& core, std::string name, Limit limit) {
  const RangeOptions key{.key = name, .keys_only = true};
  while (true) {
    auto now = co_await read_range(core, key, limit);
    if (!now) co_return fail(std::move(now.error()));
    if (now->kvs.empty()) co_return Status();
    const WatchOptions deletion{.key = name, .from = Revision{number(now->revision) + 1}, .puts = false};
    auto change = co_await next_change(core, deletion, limit);
    if (!change) co_return fail(std::move(change.error()));
    if (!change->gap) co_return Status();
  }
}

}  // namespace
}  // namespace internal

using internal::Access;
using internal::Core;
using internal::Limit;

Barrier::Barrier(const Client& client, std::string name) : client_(client), name_(std::move(name)) {}

Status Barrier::hold(BarrierOptions options) const {
  Core& core = Access::core(client_);
  return block(core, internal::hold_barrier(core, name_, options.lease, Limit(options.call, core.call_timeout())));
}

void nonblocking::hold(const Barrier& barrier, const BarrierOptions& options, Completion<void> done) {
  Core& core = Access::core(Access::client_of(barrier));
  const Limit limit(options.call, core.call_timeout());
  start(core, internal::hold_barrier(core, Access::name_of(barrier), options.lease, limit), std::move(done));
}

Status Barrier::release(CallOptions call) const {
  Core& core = Access::core(client_);
  return block(core, internal::release_barrier(core, name_, Limit(call, core.call_timeout())));
}

void nonblocking::release(const Barrier& barrier, const CallOptions& call, Completion<void> done) {
  Core& core = Access::core(Access::client_of(barrier));
  start(core, internal::release_barrier(core, Access::name_of(barrier), Limit(call, core.call_timeout())),
        std::move(done));
}

Status Barrier::wait(CallOptions call) const {
  Core& core = Access::core(client_);
  return block(core, internal::wait_at_barrier(core, name_, Limit::of(call)));
}

void nonblocking::wait(const Barrier& barrier, const CallOptions& call, Completion<void> done) {
  Core& core = Access::core(Access::client_of(barrier));
  start(core, internal::wait_at_barrier(core, Access::name_of(barrier), Limit::of(call)), std::move(done));
}

}  // namespace v1
}  // namespace conclave
