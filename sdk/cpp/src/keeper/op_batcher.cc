#include "keeper/op_batcher.h"

#include <algorithm>
#include <utility>

#include "client/calls/waits.h"
#include "client/login.h"
#include "codec/codec.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::size_t kBatchBytesMax = 512 << 10;  // etcd allows 1.5 MiB; nginx allows 1 MiB, in base64

const Txn* as_txn(const Op& op) {
  const auto* nested = std::get_if<std::shared_ptr<const Txn>>(&op.what);
  return nested != nullptr ? nested->get() : nullptr;
}

std::size_t put_bytes(const Op& op) {
  if (const auto* put = std::get_if<Op::Put>(&op.what)) return put->key.size() + put->value.size();
  std::size_t bytes = 0;
  if (const Txn* txn = as_txn(op)) {
    for (const Op& inner : txn->then_ops()) bytes += put_bytes(inner);
  }
  return bytes;
}

// A single transaction is not nested, so that it passes the lowest limit.
Result<Request> batch_request(std::span<const Op> ops, const KeySpace& keys, Effect effect) {
  if (const Txn* only = as_txn(ops.front()); only != nullptr && ops.size() == 1)
    return txn_request(keys, *only, effect);
  Txn all;
  for (const Op& op : ops) all.then(op);
  return txn_request(keys, all, effect);
}

class FirstError {
 public:
  void add(const Error& error) CONCLAVE_EXCLUDES(mutex_) {
    const MutexGuard lock(mutex_);
    if (status_) status_ = fail(error);
  }
  Status get() CONCLAVE_EXCLUDES(mutex_) {
    const MutexGuard lock(mutex_);
    return status_;
  }

 private:
  AnnotatedMutex mutex_;
  Status status_ CONCLAVE_GUARDED_BY(mutex_);
};

// `on_error` is destroyed after the last response.
void start_batch(const std::shared_ptr<Core>& core, std::span<const Op> ops,
                 const std::function<void(const Error&)>& on_error) {
  core->start(batch_request(ops, core->keys(), Effect::kIdempotent), {Purpose::kCleanup, after(core->call_timeout())},
              [core, sent = std::vector(ops.begin(), ops.end()), on_error](const Result<Reply>& reply) {
                if (reply) return;
                if (sent.size() == 1 || !refused_for_content(reply.error())) return on_error(reply.error());
                start_batch(core, std::span(sent).first(sent.size() / 2), on_error);
                start_batch(core, std::span(sent).subspan(sent.size() / 2), on_error);
              });
}

}  // namespace

bool refused_for_content(const Error& error) {
  return (error.code == Code::kInvalidArgument || error.code == Code::kPermissionDenied ||
          error.code == Code::kResourceExhausted) &&
         error.outcome != Outcome::kMayHaveHappened && error.detail.cause != ErrorCause::kMemberCannotServe &&
         !Login::caused(error);
}

bool cluster_refused(const Error& error) {
  return error.code != Code::kUnavailable && error.code != Code::kDeadlineExceeded && error.code != Code::kCancelled;
}

Task<std::vector<Result<OpResult>>> OpBatcher::run(std::span<const Op> ops, std::stop_token stop) {
  std::vector<Result<OpResult>> results;
  results.reserve(ops.size());
  std::vector<std::size_t> ends{ops.size()};  // of the enclosing halves, innermost last
  while (results.size() < ops.size()) {
    while (ends.back() == results.size()) ends.pop_back();
    const auto half = ops.first(ends.back()).subspan(results.size());
    const auto batch = half.first(fitting(half));
    auto sent = co_await send(batch, stop);
    if (sent) {
      for (OpResult& result : *sent) results.emplace_back(std::move(result));
    } else if (!refused_for_content(sent.error())) {
      while (results.size() < ops.size()) results.emplace_back(fail(sent.error()));
    } else if (batch.size() == 1) {
      results.emplace_back(fail(std::move(sent.error())));
    } else if (sent.error().detail.cause == ErrorCause::kTooManyChanges) {
      ops_max_ = batch.size() / 2;
    } else {
      ends.push_back(results.size() + batch.size());
      ends.push_back(results.size() + batch.size() / 2);
    }
  }
  co_return results;
}

Task<Status> OpBatcher::run_while_closing(std::span<const Op> ops) const {
  const auto first_error = std::make_shared<FirstError>();
  std::stop_source answered;
  {
    const std::shared_ptr<void> pending(nullptr, [answered](std::nullptr_t) mutable { answered.request_stop(); });
    while (!ops.empty()) {
      const std::size_t count = fitting(ops);
      start_batch(core_, ops.first(count), [first_error, pending](const Error& error) { first_error->add(error); });
      ops = ops.subspan(count);
    }
  }
  const Status waited = co_await wait_for(*core_, answered.get_token(), Limit());
  co_return waited ? first_error->get() : waited;
}

std::size_t OpBatcher::fitting(std::span<const Op> ops) const {
  std::size_t count = 1;
  for (std::size_t bytes = put_bytes(ops.front()); count < std::min(ops.size(), ops_max_); ++count) {
    bytes += put_bytes(ops[count]);
    if (bytes > kBatchBytesMax) break;
  }
  return count;
}

Task<Result<std::vector<OpResult>>> OpBatcher::send(std::span<const Op> ops, const std::stop_token& stop) {
  const KeySpace& keys = core_->keys();
  const auto* range = std::get_if<RangeOptions>(&ops.front().what);
  const bool plain_range = range != nullptr && ops.size() == 1;
  auto request = plain_range ? range_request(keys, *range)
                             : batch_request(ops, keys, range != nullptr ? Effect::kNone : Effect::kIdempotent);
  auto reply = co_await send_request(*core_, std::move(request), core_->refresh_policy(), stop);
  if (reply ? reply->uncertain : reply.error().outcome == Outcome::kMayHaveHappened) ++unanswered_;
  if (!reply) co_return fail(reply.error());
  std::vector<OpResult> results(1);
  if (plain_range) {
    results.front().value = take_range(*reply, keys);
    co_return results;
  }
  auto txn = take_txn(*reply, keys);
  if (!txn) co_return fail(std::move(txn.error()));
  if (ops.size() == 1) {
    results.front().value = std::move(*txn);
    co_return results;
  }
  const auto expected = [&](const OpResult& one) { return range ? one.range() != nullptr : one.txn() != nullptr; };
  if (txn->results.size() != ops.size() || !std::ranges::all_of(txn->results, expected))
    co_return fail(Code::kInternal, "the server's response does not match the transaction", Outcome::kMayHaveHappened);
  for (OpResult& one : txn->results) {
    if (auto* found = std::get_if<RangeResult>(&one.value)) found->revision = txn->revision;
  }
  co_return std::move(txn->results);
}

}  // namespace conclave::inline v1::internal
