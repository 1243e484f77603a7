#include "conclave/stm.h"

#include <algorithm>
#include <map>
#include <utility>

#include "client/calls/conflicts.h"
#include "client/calls/drivers.h"
#include "client/calls/kv_tasks.h"
#include "client/core.h"

namespace conclave {
inline namespace v1 {

using internal::TimePoint;

namespace {
constexpr std::chrono::milliseconds kCommitPauseMax{500};  // between two attempts
}

class Stm::Impl {
 public:
  Impl(const Client& client, TimePoint deadline, std::stop_token stop)
      : client_(client), deadline_(deadline), stop_(std::move(stop)) {}

  Result<std::optional<std::string>> get(const std::string& key);
  void write(std::string key, std::optional<std::string> value, LeaseId lease) {
    writes_.insert_or_assign(std::move(key), Write{std::move(value), lease});
  }
  Revision revision() const { return revision_; }
  bool stale() const { return stale_; }  // the revision of the reads was compacted: nothing wrong with the function

  // Nothing: a key that was read has changed.
  Result<std::optional<Revision>> commit();
  const std::string& conflict() const { return conflict_; }  // the first such key
  void begin(bool reuse);  // another run; `reuse`: with what the failed commit brought along

 private:
  using Reads = std::map<std::string, std::optional<KeyValue>, std::less<>>;
  struct Write {
    std::optional<std::string> value;  // nothing: deleted
    LeaseId lease{};
  };

  const Client& client_;
  const TimePoint deadline_;
  const std::stop_token stop_;
  Revision revision_{};
  bool stale_ = false;
  std::string conflict_;
  Reads reads_;
  Reads fresh_;  // of the same revision, not yet read by this run
  std::map<std::string, Write, std::less<>> writes_;
};

Result<std::optional<std::string>> Stm::Impl::get(const std::string& key) {
  if (const auto written = writes_.find(key); written != writes_.end()) return written->second.value;
  auto read = reads_.find(key);
  if (read == reads_.end()) {
    if (auto known = fresh_.extract(key)) {
      read = reads_.insert(std::move(known)).position;
    } else {
      internal::Core& core = internal::Access::core(client_);
      auto found =
          block(core, read_range(core, {.key = key, .revision = revision_}, internal::Limit(deadline_, stop_)));
      if (!found) {
        stale_ = stale_ || (found.error().code == Code::kOutOfRange && revision_ != Revision{});
        return fail(std::move(found.error()));
      }
      if (revision_ == Revision{}) revision_ = found->revision;
      auto value = found->kvs.empty() ? std::nullopt : std::optional<KeyValue>(std::move(found->kvs.front()));
      read = reads_.emplace(key, std::move(value)).first;
    }
  }
  if (!read->second) return std::optional<std::string>();
  return std::optional<std::string>(read->second->value);
}

Result<std::optional<Revision>> Stm::Impl::commit() {
  if (writes_.empty()) return std::optional<Revision>(revision_);
  Txn txn;
  for (const auto& [key, kv] : reads_) {
    txn.when(compare::mod_revision(key) == (kv ? kv->mod_revision : Revision{}));
    txn.otherwise(op::get(key));
  }
  for (const auto& [key, write] : writes_)
    txn.then(write.value ? op::put(key, *write.value, {.lease = write.lease}) : op::del(key));
  auto result = client_.commit(txn, internal::rest_of(deadline_, stop_));
  if (!result) return fail(std::move(result.error()));
  if (result->succeeded) return std::optional<Revision>(result->revision);
  fresh_.clear();
  conflict_.clear();
  auto answer = result->results.begin();
  for (const auto& [key, kv] : reads_) {
    const RangeResult* now = answer == result->results.end() ? nullptr : (answer++)->range();
    if (now == nullptr) return fail(Code::kInternal, "the server's response has no " + key);
    const Revision modified = now->kvs.empty() ? Revision{} : now->kvs.front().mod_revision;
    if (conflict_.empty() && modified != (kv ? kv->mod_revision : Revision{})) conflict_ = key;
    fresh_.emplace(key, now->kvs.empty() ? std::nullopt : std::optional<KeyValue>(now->kvs.front()));
  }
  revision_ = result->revision;
  return std::optional<Revision>();
}

void Stm::Impl::begin(bool reuse) {
  if (!reuse) {
    fresh_.clear();
    revision_ = {};
  }
  stale_ = false;
  reads_.clear();
  writes_.clear();
}

Result<std::optional<std::string>> Stm::get(std::string_view key) { return impl_.get(std::string(key)); }
void Stm::put(std::string_view key, std::string value, LeaseId lease) {
  impl_.write(std::string(key), std::move(value), lease);
}
void Stm::del(std::string_view key) { impl_.write(std::string(key), std::nullopt, {}); }
Revision Stm::revision() const { return impl_.revision(); }

struct internal::StmRun {
  static Result<StmResult> atomically(const Client& client, const StmFunction& run, const StmOptions& options);
};

Result<StmResult> internal::StmRun::atomically(const Client& client, const StmFunction& run,
                                               const StmOptions& options) {
  if (!run) return fail(Code::kInvalidArgument, "atomically: the function is not set");
  if (options.attempts_max < 1) return fail(Code::kInvalidArgument, "attempts_max: must be at least 1");
  const auto& stop = options.call.stop;
  const TimePoint deadline = deadline_of(options.call, Access::core(client).call_timeout());
  Stm::Impl impl(client, deadline, stop);
  Conflicts conflicts(Access::core(client), kCommitPauseMax, Limit(deadline, stop));
  for (int attempt = 1;; ++attempt) {
    Stm stm(impl);
    const Status done = run(stm);
    if (!done && !impl.stale()) return fail(done.error());
    if (done) {
      auto committed = impl.commit();
      if (!committed) return fail(std::move(committed.error()));
      if (*committed) return StmResult{.revision = **committed, .attempts = attempt};
    }
    if (attempt == options.attempts_max)
      return fail(Code::kAborted, "concurrent writes conflicted with all " + std::to_string(attempt) +
                                      " attempts; nothing was written");
    const Result<bool> reuse = conflicts.await_attempt(impl.conflict());
    if (!reuse) return fail(reuse.error());
    if (BootClock::now() >= deadline)
      return fail(Code::kDeadlineExceeded, "concurrent writes conflicted with all " + std::to_string(attempt) +
                                               " attempts; nothing was written");
    impl.begin(done && *reuse);
  }
}

Result<StmResult> atomically(const Client& client, const StmFunction& run, StmOptions options) {
  return internal::StmRun::atomically(client, run, options);
}

}  // namespace v1
}  // namespace conclave
