#include "conclave/leader_view.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <mutex>
#include <tuple>
#include <utility>

#include "client/calls/waits.h"
#include "client/core.h"
#include "client/view_handle.h"
#include "conclave/nonblocking.h"
#include "lock/contenders.h"
#include "runtime/weak_call.h"
#include "watch/follower.h"

namespace conclave {
inline namespace v1 {

namespace internal {

namespace {
bool same(const LeaderSnapshot& a, const LeaderSnapshot& b) { return a.leader == b.leader && a.resets == b.resets; }
}  // namespace

// All candidates of one election, in the order of their turn.
class LeaderCore : public std::enable_shared_from_this<LeaderCore> {
 public:
  static constexpr const char* kClosedMessage = "the view is closed";
  static constexpr std::tuple kCallbacks{&LeaderViewOptions::on_change};
  LeaderCore(const std::shared_ptr<Core>& core, LeaderViewOptions options)
      : core_(core),
        options_(std::move(options)),
        range_(options_.election + "/"),
        callbacks_(core->callback_queue("leader of " + options_.election)) {}

  void start();
  void close(Error why);  // what it knows stays; what waits gets `why`
  void end_callbacks() { callbacks_->close(); }

  Task<Status> wait_ready(Limit limit);
  std::shared_ptr<const LeaderSnapshot> snapshot() const {
    if (core_->forked()) return std::make_shared<const LeaderSnapshot>();
    std::scoped_lock lock(mutex_);
    return now_;
  }

 private:
  void on_list(Listing all);
  void on_batch(const WatchBatch& batch);
  void on_trouble(const Error& error);
  // With mutex_ held:
  void put(const KeyValue& kv);
  void remove(const std::string& key);
  std::optional<Leader> oldest();
  void publish(Revision revision);
  void tell();

  const std::shared_ptr<Core> core_;
  const LeaderViewOptions options_;
  const std::string range_;
  const std::unique_ptr<CallbackQueue> callbacks_;
  std::shared_ptr<Follower> follower_;

  mutable std::mutex mutex_;
  Condition changed_;
  std::map<std::string, std::int64_t> created_;                          // by key
  std::map<std::pair<std::int64_t, std::string>, KeyValue> candidates_;  // by create revision, then key
  std::shared_ptr<const LeaderSnapshot> now_ = std::make_shared<const LeaderSnapshot>();
  std::shared_ptr<const LeaderSnapshot> told_;
  std::uint64_t resets_ = 0;
  std::string named_;  // the key below this name that was logged last
  std::optional<Error> trouble_;
  std::optional<Error> closed_;
  bool telling_ = false;  // a callback waits, and will see the newest
};

void LeaderCore::start() {
  Follower::Hooks hooks;
  hooks.on_list = weak_call(this, &LeaderCore::on_list);
  hooks.on_batch = weak_call(this, &LeaderCore::on_batch);
  hooks.on_trouble = weak_call(this, &LeaderCore::on_trouble);
  follower_ = std::make_shared<Follower>(core_, follow_prefix(range_), std::move(hooks));
  follower_->start();
}

void LeaderCore::close(Error why) {
  follower_->end();
  std::scoped_lock lock(mutex_);
  if (!closed_) closed_ = std::move(why);
  changed_.notify();
}

void LeaderCore::on_list(Listing all) {
  std::scoped_lock lock(mutex_);
  resets_ = all.resets;
  created_.clear();
  candidates_.clear();
  for (const KeyValue& kv : all.keys()) put(kv);
  publish(all.revision);
}

void LeaderCore::on_batch(const WatchBatch& batch) {
  std::scoped_lock lock(mutex_);
  for (const Event& event : batch.events) {
    if (event.type == EventType::kPut) {
      put(event.kv);
    } else {
      remove(event.kv.key);
    }
  }
  publish(batch.revision);
}

void LeaderCore::on_trouble(const Error& error) {
  std::scoped_lock lock(mutex_);
  trouble_ = error;
}

void LeaderCore::put(const KeyValue& kv) {
  remove(kv.key);
  const std::int64_t created = number(kv.create_revision);
  created_.emplace(kv.key, created);
  candidates_.emplace(std::pair(created, kv.key), kv);
}

void LeaderCore::remove(const std::string& key) {
  const auto it = created_.find(key);
  if (it == created_.end()) return;
  candidates_.erase(std::pair(it->second, key));
  created_.erase(it);
}

// Nobody can be elected behind a key of a name below this one.
std::optional<Leader> LeaderCore::oldest() {
  const auto first = std::ranges::find_if(candidates_, [](const auto& one) { return !is_stale_marker(one.second); });
  if (first == candidates_.end()) return std::nullopt;
  const KeyValue& kv = first->second;
  if (kv.key.find('/', range_.size()) != std::string::npos) {
    if (named_ != kv.key)
      core_->log(LogLevel::kWarning,
                 kv.key + " belongs to a name nested under " + options_.election + ", which has no leader");
    named_ = kv.key;
    return std::nullopt;
  }
  return Leader{.value = kv.value, .key = kv.key, .token = Token{number(kv.create_revision)}, .lease = kv.lease};
}

void LeaderCore::publish(Revision revision) {
  now_ = std::make_shared<const LeaderSnapshot>(
      LeaderSnapshot{.leader = oldest(), .revision = revision, .resets = resets_});
  changed_.notify();
  if (!options_.on_change || telling_) return;
  if (told_ && same(*told_, *now_)) return;
  telling_ = true;
  callbacks_->post(weak_call(this, &LeaderCore::tell));
}

void LeaderCore::tell() {
  std::shared_ptr<const LeaderSnapshot> now;
  {
    std::scoped_lock lock(mutex_);
    telling_ = false;                          // first: what is published from here on is told again
    if (told_ && same(*told_, *now_)) return;  // it changed back meanwhile
    told_ = now = now_;
  }
  options_.on_change(now->leader);
}

Task<Status> LeaderCore::wait_ready(Limit limit) {
  const auto decided = [this] {
    const std::scoped_lock lock(mutex_);
    return number(now_->revision) != 0 || closed_.has_value();
  };
  const Status waited = co_await wait_until(*core_, changed_, decided, limit);
  const std::scoped_lock lock(mutex_);
  if (number(now_->revision) != 0) co_return Status();
  if (closed_) co_return fail(*closed_);
  const std::string cause = trouble_ ? ": " + to_string(*trouble_) : "";
  co_return fail(explain_timeout(waited.error(), options_.election + ": the leader is not known yet" + cause,
                                 trouble_.value_or(Error()).detail));
}

}  // namespace internal

class LeaderView::Impl : public internal::ViewHandle<internal::LeaderCore> {
  using ViewHandle::ViewHandle;
};

LeaderView::LeaderView(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
LeaderView::LeaderView(LeaderView&&) noexcept = default;
LeaderView& LeaderView::operator=(LeaderView&&) noexcept = default;
LeaderView::~LeaderView() = default;

Result<LeaderView> LeaderView::open(const Client& client, LeaderViewOptions options) {
  if (options.election.empty()) return fail(Code::kInvalidArgument, "election: missing");
  const auto& handle = internal::Access::handle(client);
  if (handle->core()->closed()) return fail(handle->core()->why_closed());
  return LeaderView(internal::make_homebound<Impl>(handle, std::move(options)));
}

Status LeaderView::wait_ready(CallOptions call) const { return impl_->wait_ready(call); }

void nonblocking::wait_ready(const LeaderView& view, const CallOptions& call, Completion<void> done) {
  internal::Access::impl(view).wait_ready(call, std::move(done));
}

std::shared_ptr<const LeaderSnapshot> LeaderView::snapshot() const { return impl_->view().snapshot(); }
std::optional<Leader> LeaderView::leader() const { return snapshot()->leader; }

}  // namespace v1
}  // namespace conclave
