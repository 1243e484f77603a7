#include "rpc/access/guarded_stream.h"

#include <atomic>
#include <optional>

#include "auth/errors.h"
#include "base/thread.h"

namespace rpc {
namespace {

class GuardedStream final : public http::StreamHandler, private http::Sink {
 public:
  GuardedStream(Gate& gate, const std::string& method, AccessRule rule, http::StreamStart start, StreamOwner owner,
                std::unique_ptr<http::StreamHandler> handler)
      : gate_(gate),
        method_(method),
        rule_(rule),
        start_(std::move(start)),
        handler_(std::move(handler)),
        watches_(dynamic_cast<WatchSet*>(handler_.get())),
        slot_(std::move(owner.slot)) {
    const bool has_credentials = !start_.info.token.empty() || !start_.info.peer->certificate_name.empty();
    if (watches_ != nullptr || has_credentials) subscribe();
    const MutexLock lock(mutex_);
    recognize(owner.identity);
  }

  bool may_receive() override { return deferred_ == nullptr && handler_->may_receive(); }
  void on_message(http::MessagePtr request) override { admit(std::move(request), true); }
  void on_half_close() override {
    half_closed_ = true;
    if (deferred_ == nullptr && !refused_) handler_->on_half_close();
  }
  void on_cancel() override {
    subscription_.reset();
    handler_->on_cancel();
  }

  void pull(http::Sink& sink) override {
    if (deferred_ != nullptr && caught_up_->load()) {
      admit(std::exchange(deferred_, nullptr), false);
      if (half_closed_) on_half_close();
      start_.stream->wake();  // to receive the next request
    }
    count_watches();
    if (!reading_) return handler_->pull(sink);
    sink_ = &sink;
    if (still_permitted()) handler_->pull(*this);
    sink_ = nullptr;
  }

 private:
  // The sink of a stream that reads: each response is checked after its data was read.
  bool full() const override { return refused_ || sink_->full(); }
  void send(const http::Message& response) override {
    if (still_permitted()) sink_->send(response);
  }
  void send(const std::shared_ptr<const http::Encoded>& response) override {
    if (still_permitted()) sink_->send(response);
  }

  void admit(http::MessagePtr request, bool may_defer) EXCLUDES(mutex_) {
    if (reading_) return;  // its one request has been handled
    if (rule_.plan == nullptr) return handler_->on_message(std::move(request));
    AccessPlan plan = rule_.plan(*request);
    {
      // Held until the watch exists, so that a concurrent auth change either decides here or finds the watch.
      MutexLock lock(mutex_);
      const Gate::Verdict verdict = gate_.decide(start_.info, plan, caller_);
      if (verdict.doubtful && may_defer && defer(*request)) {
        deferred_ = std::move(request);
        return;
      }
      caller_ = verdict.caller;
      generation_ = verdict.generation;
      recognize(caller_);
      if (slot_ != nullptr) slot_->count(user_, metered_call(plan, *request, verdict.status));
      record(plan, verdict.status);
      if (!verdict.status) return refuse(verdict.status.error());
      handler_->on_message(std::move(request));
    }
    count_watches(plan.demand.keys.empty() ? std::string_view() : plan.demand.keys.front().key);
    if (!plan.recheck || watches_ != nullptr) return;
    reading_ = std::move(plan);
    if (!subscription_) subscribe();
  }

  void subscribe() {
    subscription_.emplace(gate_.authority(), [this](const auth::State& state) { on_auth_change(state); });
  }

  void count_watches(std::string_view new_key = {}) {
    if (slot_ != nullptr && watches_ != nullptr) slot_->set_watches(static_cast<int64_t>(watches_->watches()), new_key);
  }

  // A token shows that its user existed at the token's revision. A certificate shows nothing.
  void recognize(const auth::Identity& identity) REQUIRES(mutex_) {
    if (identity.user.empty() || user_existed_at_) return;
    user_ = identity.user;
    if (identity.revision != 0) {
      user_existed_at_ = identity.revision;
    } else if (const auth::StatePtr state = gate_.authority().state(); state->user(user_) != nullptr) {
      user_existed_at_ = state->revision();
    }
  }

  bool user_is_gone(const auth::State& state) const REQUIRES(mutex_) {
    return state.enabled() && !user_.empty() && state.user(user_) == nullptr;
  }

  bool defer(const http::Message& request) {
    auto caught_up = std::make_shared<std::atomic<bool>>(false);
    caught_up_ = caught_up;
    return gate_.defer(request, [caught_up, stream = start_.stream] {
      caught_up->store(true);
      stream->wake();
    });
  }

  void record(const AccessPlan& plan, const Status& status) REQUIRES(mutex_) {
    gate_.record({caller_.user, start_.info.peer->address, method_, plan, status});
  }

  void refuse(const Error& error) REQUIRES(mutex_) {
    const bool temporary = stream_error(error).code == Code::kUnavailable;
    if (watches_ != nullptr && !temporary) {
      watches_->refuse_watch(error);
      if (!user_is_gone(*gate_.authority().state())) return;
    }
    refused_ = true;
    start_.stream->finish(::fail(stream_error(error)));  // after the responses to permitted requests
  }

  // After kUnavailable, clients reopen the stream, so their watches start once authentication is enabled.
  static Error stream_error(const Error& error) {
    return {error.cause == Cause::kAuthAwaited ? Code::kUnavailable : error.code, error.message, error.cause};
  }

  bool still_permitted() EXCLUDES(mutex_) {
    const uint64_t generation = gate_.authority().generation();
    if (refused_ || std::exchange(generation_, generation) == generation) return !refused_;
    MutexLock lock(mutex_);
    const Status status = gate_.authorize(*gate_.authority().state(), caller_, *reading_);
    if (status) return true;
    record(*reading_, status);
    refuse(status.error());
    return false;
  }

  // On the apply thread, before any later event is published.
  void on_auth_change(const auth::State& state) EXCLUDES(mutex_) {
    if (!state.enabled() && !gate_.requires_auth()) return;
    MutexLock lock(mutex_);
    if (watches_ != nullptr) cancel_refused_watches(state);
    // A member that is behind may lack a new user, or still have to delete an earlier one of that name.
    if (user_existed_at_ && state.revision() >= *user_existed_at_ && user_is_gone(state)) {
      const bool has_token = !start_.info.token.empty();
      start_.stream->abort((has_token ? auth::kInvalidToken : auth::kPermissionDenied)().value());
    }
    if (watches_ == nullptr) start_.stream->wake();  // a stream that reads checks its permission again
  }

  void cancel_refused_watches(const auth::State& state) REQUIRES(mutex_) {
    const auth::Identity caller = caller_;
    Status awaited;
    watches_->cancel_refused([&](const Bytes& key, const Bytes& range_end) {
      const AccessPlan plan{.demand = auth::on_keys(auth::Access::kRead, key, range_end)};
      Status status = gate_.authorize(state, caller, plan);
      gate_.record({caller.user, start_.info.peer->address, method_, plan, status});
      if (state.enabled()) return status;
      awaited = std::move(status);
      return Status();  // a canceled watch would not be resumed
    });
    if (!awaited) start_.stream->abort(stream_error(awaited.error()));
  }

  Gate& gate_;
  const std::string& method_;
  const AccessRule rule_;
  const http::StreamStart start_;
  const std::unique_ptr<http::StreamHandler> handler_;
  WatchSet* const watches_;  // the handler, if it is one
  const std::unique_ptr<clients::StreamSlot> slot_;

  Mutex mutex_;
  auth::Identity caller_ GUARDED_BY(mutex_);
  std::string user_ GUARDED_BY(mutex_);                         // unlike caller_, known before the first request
  std::optional<uint64_t> user_existed_at_ GUARDED_BY(mutex_);  // a revision of the auth state

  // The I/O thread's.
  http::MessagePtr deferred_;  // a request that waits until the member has caught up
  std::shared_ptr<std::atomic<bool>> caught_up_;
  std::optional<AccessPlan> reading_;  // the permitted request of a stream that keeps sending data
  uint64_t generation_ = 0;            // of the auth state that permitted it
  http::Sink* sink_ = nullptr;
  bool half_closed_ = false;
  bool refused_ = false;

  std::optional<auth::Authority::Subscription> subscription_;  // last, so that it ends first
};

}  // namespace

std::unique_ptr<http::StreamHandler> guard_stream(Gate& gate, const std::string& method, AccessRule rule,
                                                  http::StreamStart start, StreamOwner owner,
                                                  std::unique_ptr<http::StreamHandler> handler) {
  return std::make_unique<GuardedStream>(gate, method, rule, std::move(start), std::move(owner), std::move(handler));
}

}  // namespace rpc
