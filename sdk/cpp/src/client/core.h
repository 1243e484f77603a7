// What all objects of one client share: threads, members, calls, and the end of it all.
//
// Objects of the public interface hold a Handle; what they run in the background holds the Core only. When the last
// Handle goes, the Core gives background work (unlocks, revokes) a moment and stops.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "client/batch/batching.h"
#include "client/calls/pending_call.h"
#include "client/calls/request.h"
#include "client/connection.h"
#include "client/denials.h"
#include "client/gauges.h"
#include "client/history.h"
#include "client/identity/identity.h"
#include "client/members/endpoints.h"
#include "client/members/leader_search.h"
#include "client/metrics.h"
#include "client/pending_releases.h"
#include "client/queue_floors.h"
#include "client/watch_starts.h"
#include "codec/key_space.h"
#include "conclave/call.h"
#include "conclave/client.h"
#include "conclave/result.h"
#include "conclave/session.h"
#include "runtime/callbacks.h"
#include "runtime/condition.h"
#include "runtime/firing.h"
#include "runtime/fork.h"
#include "runtime/handler_queue.h"
#include "runtime/local_queue.h"
#include "runtime/loop.h"
#include "runtime/operations.h"
#include "runtime/platform.h"
#include "runtime/retry.h"

namespace conclave::inline v1::internal {

class Login;
class MemberFollower;
class Probes;
class Secrets;
class SessionLifetime;
class SessionSource;
class WatchHub;

// Whether a callback thread passes a call's report to ClientOptions::on_call.
enum class Reporting : std::uint8_t { kOn, kOff };

// Filled on first use by watch_hub(), so that Core does not depend on the watch layer.
struct WatchHubSlot {
  std::once_flag created;
  std::shared_ptr<WatchHub> hub;
  std::atomic<void (*)(WatchHub&)> endpoints_changed{nullptr};  // set after `hub`
};

// Times that tests change.
struct Tuning {
  std::chrono::milliseconds watch_quiet{15000};  // a watch silent for this long is opened anew beside the old stream
  std::chrono::milliseconds watch_probe{2000};   // the member of a stream that is silent for this long is probed
  std::chrono::milliseconds watch_create{2000};  // a member that has not accepted a watch by then is left
  std::chrono::milliseconds watch_gather{5000};  // what streams live longer than this become one
  std::size_t watch_queue_bytes = 8u << 20;      // what a reader has not taken yet; more, and the stream is let go
  std::size_t watch_message_bytes = 256u << 20;  // of one message, and of the decoded fragments of one revision
  std::chrono::milliseconds call_quiet{500};     // a call unanswered for this long: is the member alive?
  std::chrono::milliseconds probe{750};          // one that has not said so by then hangs
  std::chrono::milliseconds member_check{5000};  // between two looks at a member that failed
  std::chrono::milliseconds member_list{30000};  // between two reads of the member list
  std::chrono::milliseconds long_wait{10000};    // a wait for a lock logs a warning after this
  // How long the end of a client waits for background work; the rest of the promised 200 ms is for stopping threads.
  std::chrono::milliseconds farewell{150};

  // How long a member may leave a request without a response before the client leaves it.
  std::chrono::milliseconds unresponsive() const { return call_quiet + probe; }
};

class Core : public std::enable_shared_from_this<Core> {
 public:
  // `secrets`: null if there are none.
  static std::shared_ptr<Core> create(ClientOptions options, std::shared_ptr<Secrets> secrets,
                                      std::shared_ptr<Transport> transport);
  Core(ClientOptions options, std::shared_ptr<Secrets> secrets, std::shared_ptr<Transport> transport);
  ~Core();

  const KeySpace& keys() const { return keys_; }
  std::chrono::milliseconds call_timeout() const { return call_timeout_; }
  // call_timeout() may be unlimited. This one is not, for a wait after which the SDK tries another way.
  std::chrono::milliseconds step_timeout() const;
  TimePoint cache_due() const;  // when a view that is still waiting for the cluster turns to its file
  Tuning& tuning() { return tuning_; }
  Loop& loop() { return *loop_; }
  Firing& firing() { return *firing_; }
  Endpoints& endpoints() { return endpoints_; }
  Batching& batching() { return batching_; }
  LeaderSearch& leader_search() { return leader_search_; }
  History& history() { return history_; }
  Identity& identity() { return identity_; }
  WatchStarts& watch_starts() { return watch_starts_; }
  QueueFloors& queue_floors() { return queue_floors_; }
  Denials& denials() { return denials_; }
  PendingReleases& releases() { return releases_; }
  LocalQueue& turns() { return turns_; }                     // see take_turn()
  LocalQueue& slots() { return slots_; }                     // see admit()
  Login* login() const { return login_.get(); }              // null without a user
  const Secrets* secrets() const { return secrets_.get(); }  // may be null
  RetryBudget& budget() { return budget_; }
  Probes& probes() { return *probes_; }
  Connection& connection() { return connection_; }
  Metrics& metrics() { return metrics_; }
  Gauges& gauges() { return gauges_; }
  std::string metrics_text();
  const std::shared_ptr<CallbackPool>& callbacks() const { return callbacks_; }
  std::unique_ptr<CallbackQueue> callback_queue(std::string name) const;
  // close() makes all ordinary work fail, so later lines have the level kInfo.
  void log(LogLevel level, std::string text);
  // For cleanup, files and application code, whose problems close() does not cause.
  void log_exactly(LogLevel level, std::string text);

  // The policy of a request whose owner repeats it after a failure.
  CallPolicy refresh_policy() const { return {Purpose::kRefresh, after(call_timeout_)}; }

  // Starts a call, which can be canceled as long as it is kept. If `request` is an error, `done` gets it at once, and
  // the result is null. `done` runs on a transport thread, the timer thread, or inside this call or cancel(). Tasks use
  // send_request() instead.
  std::shared_ptr<PendingCall> start(Result<Request> request, const CallPolicy& policy, Done done,
                                     Reporting reporting = Reporting::kOn);
  // For a blocking call, which runs and is reported in its caller's thread.
  std::shared_ptr<PendingCall> new_call(Request request, const CallPolicy& policy);
  void report_to_caller(const CallReport& report, const Result<Reply>& reply);
  // Makes a call of the application and blocks. Its deadline is that of `call`, or call_timeout.
  Result<Reply> call(Result<Request> request, const CallOptions& call);

  Operations& operations() { return *operations_; }
  // Runs a task in the background. It must end once its waits fail because the client has ended.
  void spawn(Task<void> task) {
    operations_->start(
        std::move(task), [self = shared_from_this()] {}, Driver::kBackground);
  }
  HandlerQueue& completions() { return *completions_; }
  // Counts a call of conclave/nonblocking.h until the result is destroyed; kResourceExhausted above the limit.
  Result<std::shared_ptr<void>> admit_pending_call();

  // While a token is held, close() and the end of the client wait for it (within their limits).
  std::shared_ptr<void> busy();

  // Closers run in this order, because application code may be waiting for an object or a call that ends earlier.
  enum class Closer : std::uint8_t { kImmediate, kRunsApplicationCode };
  // `end` runs in close(), or inside this call if the client is already closed. Pass the result to forget_close() when
  // the object ends by itself.
  std::uint64_t on_close(std::function<void()> end, Closer kind = Closer::kImmediate);
  void forget_close(std::uint64_t number);

  // In a forked child: its threads are not there, and its mutexes may be locked for ever. Whoever takes one on behalf
  // of the user asks first.
  bool forked() const { return birthplace_.left(); }
  static Error forked_error();
  bool closed() const { return closed_ || forked(); }
  std::stop_token close_token() const { return closing_.get_token(); }  // fires in close()
  // Background work is canceled too, and nothing more is logged.
  bool ended() const { return end_.stop_requested(); }
  std::stop_token end_token() const { return end_.get_token(); }
  static Error closed_error();
  Error why_closed() const { return forked() ? forked_error() : closed_error(); }
  Status close(const CallOptions& call);
  void shut_down();

 private:
  using Closers = std::map<std::uint64_t, std::pair<Closer, std::function<void()>>>;
  Closers take_closers();
  friend WatchHub& watch_hub(Core& core);
  void tell(const CallReport& report);
  void flush_log();
  bool wait_idle(const Limit& limit);
  bool on_own_thread() const;

  const Birthplace birthplace_;
  const KeySpace keys_;
  const std::chrono::milliseconds call_timeout_;
  const std::function<void(const LogLine&)> log_;
  const std::function<void(const CallReport&)> on_call_;
  Metrics metrics_;
  Gauges gauges_;
  Tuning tuning_;
  const std::shared_ptr<Secrets> secrets_;
  const std::shared_ptr<Login> login_;
  Endpoints endpoints_;
  Batching batching_{*this};
  LeaderSearch leader_search_{*this};
  History history_{*this};
  Identity identity_;
  WatchStarts watch_starts_;
  QueueFloors queue_floors_;
  WatchHubSlot watches_;
  PendingReleases releases_{*this};
  LocalQueue turns_;
  LocalQueue slots_;
  Denials denials_;
  RetryBudget budget_;
  std::shared_ptr<CallbackPool> callbacks_;
  std::unique_ptr<CallbackQueue> log_queue_;
  std::unique_ptr<CallbackQueue> call_queue_;
  const std::shared_ptr<HandlerQueue> completions_ = std::make_shared<HandlerQueue>(callback_queue("completion"));
  Connection connection_;
  const std::unique_ptr<MemberFollower> follower_;  // null unless follow_members is set

  std::atomic<bool> closed_{false};
  std::atomic<bool> stopped_{false};
  std::atomic<bool> release_sent_{false};  // by close(), so the destructor sends no other
  std::atomic<bool> warned_{false};
  std::stop_source closing_;
  std::stop_source end_;
  std::atomic<int> busy_{0};
  Condition idle_;
  std::atomic<std::size_t> pending_calls_{0};
  std::mutex mutex_;
  std::uint64_t last_number_ = 0;
  Closers closers_;

  const std::unique_ptr<Firing> firing_ = platform().start_firing();
  const std::unique_ptr<Loop> loop_ = platform().start_loop("conclave-timer");  // its thread may use all of the above
  const std::shared_ptr<Operations> operations_ = std::make_shared<Operations>(*loop_);
  const std::shared_ptr<Probes> probes_;
};

class Handle {
 public:
  explicit Handle(std::shared_ptr<Core> core) : core_(std::move(core)) {}
  ~Handle();
  Handle(const Handle&) = delete;
  Handle& operator=(const Handle&) = delete;
  const std::shared_ptr<Core>& core() const { return core_; }

 private:
  const std::shared_ptr<Core> core_;
};

// Sees the private parts of the public classes.
struct Access {
  static Result<Client> open(ClientOptions options, std::shared_ptr<Transport> transport);  // see Client::open
  static const std::shared_ptr<Handle>& handle(const Client& client) { return client.handle_; }
  static Core& core(const Client& client) { return *client.handle_->core(); }
  static const std::shared_ptr<Handle>& handle(const Session& session);
  static const std::shared_ptr<SessionSource>& source(const Session& session);
  static const std::shared_ptr<SessionLifetime>& lifetime(const Session& session);

  // Creates a public object from its private parts, and returns them.
  template <class Public, class... Args>
  static Public make(Args&&... args) {
    return Public(make_homebound<typename Public::Impl>(std::forward<Args>(args)...));
  }
  static auto& impl(const auto& object) { return *object.impl_; }
  static const Client& client_of(const auto& recipe) { return recipe.client_; }
  static const std::string& name_of(const auto& recipe) { return recipe.name_; }
  static const auto& receipts_of(const auto& queue) { return queue.receipt_key_; }
};

}  // namespace conclave::inline v1::internal
