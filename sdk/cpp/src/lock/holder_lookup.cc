#include "lock/holder_lookup.h"

#include <algorithm>
#include <utility>

#include "client/calls/kv_tasks.h"
#include "client/calls/waits.h"
#include "lock/contenders.h"
#include "runtime/guarded.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::chrono::milliseconds kLookupLead{500};
// Of one client for one name. The reads of thousands of expiring waits would delay the callers that can still succeed.
constexpr std::size_t kLookupsAtOnce = 4;

constexpr const char* kOwnSession = "; that is this very session, and locks are not re-entrant";

// One session may hold several permits, and candidates are meant to wait.
bool waits_for_itself(const LockSpec& spec, const KeyValue& holder, LeaseId own) {
  return holder.lease == own && spec.kind != HoldKind::kPermit && spec.kind != HoldKind::kLeadership;
}

// The writer that blocks a reader may itself be waiting, unless it is known to be the oldest key.
std::string describe_blocker(const LockSpec& spec, const KeyValue& kv, bool oldest) {
  if (spec.kind == HoldKind::kLeadership)
    return "the leader is " + quote_name(kv.value) + " (key " + quote_name(kv.key) + ")";
  const std::string contender = to_string(decode_contender(kv));
  if (spec.kind == HoldKind::kPermit) return "the oldest permit is held by " + contender;
  return (oldest || spec.kind != HoldKind::kReadLock ? "held by " : "queued behind ") + contender;
}

}  // namespace

RangeOptions oldest_key(std::string prefix) {
  return {.key = std::move(prefix),
          .prefix = true,
          .limit = 1,
          .order = SortOrder::kAscend,
          .sort_by = SortTarget::kCreate};
}

Task<Result<RangeResult>> read_oldest_keys(Core& core, std::string prefix, std::int64_t count, Limit limit) {
  RangeOptions range = oldest_key(std::move(prefix));
  range.limit = count;
  while (true) {
    auto found = co_await read_range(core, range, limit);
    if (!found || found->kvs.empty() || !is_stale_marker(found->kvs.front())) co_return std::move(found);
    range.min_create_revision = Revision{number(found->kvs.front().create_revision) + 1};
  }
}

// Shared with the reads, which may outlast the wait.
class HolderLookup::Reader : public std::enable_shared_from_this<Reader> {
 public:
  Reader(std::shared_ptr<SessionCore> session, LockSpec spec) : session_(std::move(session)), spec_(std::move(spec)) {}

  Core& core() const { return session_->core(); }
  // Thousands of waits may read at once, so these do not count as the SDK's own work.
  void start(Task<void> task) {
    core().operations().start(std::move(task), [self = shared_from_this()] {});
  }
  void end() { ended_.request_stop(); }

  std::optional<KeyValue> oldest() CONCLAVE_EXCLUDES(mutex_) {
    const MutexGuard lock(mutex_);
    return oldest_;
  }

  Task<void> read_in_turn(TimePoint deadline) {
    const Turn turn = core().turns().enter("find the holder of " + spec_.name, kLookupsAtOnce);
    const Status reached = co_await wait_for(core(), turn.reached, Limit(deadline, ended_.get_token()));
    if (reached) (void)co_await read(deadline);
  }

  // Returns whether the cluster has responded.
  Task<bool> read(TimePoint deadline) {
    auto found = co_await read_oldest_keys(core(), spec_.queue(), 1, Limit(deadline, ended_.get_token()));
    if (found && !found->kvs.empty()) remember(std::move(found->kvs.front()));
    co_return found.has_value();
  }

  Task<void> warn() {
    // Thousands of callers may wait for one name. One of them warns in each interval.
    const std::optional<Turn> turn = session_->wait_warnings().try_enter(spec_.name);
    if (!turn) co_return;
    core().loop().at(after(core().tuning().long_wait), [turn] {});
    const bool responded = co_await read(after(core().call_timeout()));
    if (ended_.stop_requested()) co_return;
    const std::optional<KeyValue> holder = oldest();
    std::string text = "still waiting " + spec_.subject() + " after " + format_wait(core().tuning().long_wait) + ": ";
    const char* unknown = responded ? "it has just been released" : "the holder cannot be read";
    text += holder ? describe_blocker(spec_, *holder, true) : unknown;
    if (holder && waits_for_itself(spec_, *holder, session_->lease())) text += kOwnSession;
    core().log(LogLevel::kWarning, std::move(text));
  }

 private:
  static std::string format_wait(std::chrono::milliseconds wait) {
    return wait.count() % 1000 == 0 ? std::to_string(wait.count() / 1000) + " s" : std::to_string(wait.count()) + " ms";
  }

  void remember(KeyValue oldest) CONCLAVE_EXCLUDES(mutex_) {
    const MutexGuard lock(mutex_);
    oldest_ = std::move(oldest);
  }

  const std::shared_ptr<SessionCore> session_;
  const LockSpec spec_;
  std::stop_source ended_;
  AnnotatedMutex mutex_;
  std::optional<KeyValue> oldest_ CONCLAVE_GUARDED_BY(mutex_);
};

HolderLookup::HolderLookup(std::shared_ptr<SessionCore> session, const LockSpec& spec, TimePoint deadline)
    : session_(std::move(session)), spec_(spec), deadline_(deadline) {}

HolderLookup::~HolderLookup() {
  if (!reader_) return;
  reader_->end();
  for (const Loop::TimerId timer : {read_timer_, warning_timer_})
    if (timer != 0) session_->core().loop().cancel(timer);
}

void HolderLookup::schedule() {
  if (reader_) return;
  reader_ = std::make_shared<Reader>(session_, spec_);
  Core& core = session_->core();
  TimePoint read_at = kNever;
  if (deadline_ != kNever) {
    read_at = deadline_ - std::min<BootClock::duration>((deadline_ - BootClock::now()) / 2, kLookupLead);
    read_timer_ = core.loop().at(
        read_at, [reader = reader_, deadline = deadline_] { reader->start(reader->read_in_turn(deadline)); });
  }
  // Candidates are meant to wait, and a wait that is about to time out names the holder anyway.
  const TimePoint warn_at = after(core.tuning().long_wait);
  if (spec_.kind == HoldKind::kLeadership || warn_at >= read_at) return;
  warning_timer_ = core.loop().at(warn_at, [reader = reader_] { reader->start(reader->warn()); });
}

std::string HolderLookup::describe(const std::optional<KeyValue>& blocker) const {
  const std::optional<KeyValue> oldest = reader_ ? reader_->oldest() : std::nullopt;
  const std::optional<KeyValue>& named = oldest ? oldest : blocker;
  if (!named) return "";
  const bool own = waits_for_itself(spec_, *named, session_->lease());
  return describe_blocker(spec_, *named, oldest.has_value()) + (own ? kOwnSession : "");
}

std::string HolderLookup::describe_local_wait() const {
  std::string holder = describe(std::nullopt);
  if (holder.ends_with(kOwnSession)) return holder;
  return holder + (holder.empty() ? "" : "; ") + "another caller of this session is ahead";
}

}  // namespace conclave::inline v1::internal
