#include "client/core.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "client/calls/waits.h"
#include "client/identity/once_call.h"
#include "client/identity/settle.h"
#include "client/login.h"
#include "client/members/member_follower.h"
#include "client/probes.h"
#include "client/secrets.h"
#include "client/stderr_log.h"
#include "codec/codec.h"
#include "codec/utf8.h"
#include "runtime/blocking.h"
#include "runtime/inline_strand.h"
#include "runtime/thread.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1 {
namespace {
thread_local ResponseHeader latest_response_header;
}
ResponseHeader last_response_header() noexcept { return latest_response_header; }
}  // namespace conclave::inline v1

namespace conclave::inline v1::internal {

namespace {
constexpr int kLogFlushDivisor = 6;  // 25 ms
constexpr std::size_t kPendingCallsMax = 65536;
constexpr std::chrono::milliseconds kStepTimeoutMax{10000};

std::shared_ptr<Login> login_of(const ClientOptions& options, const std::shared_ptr<Secrets>& secrets) {
  return options.user.empty() ? nullptr : std::make_shared<Login>(options.user, secrets);
}

Credentials credentials_of(const ClientOptions& options, const std::shared_ptr<Secrets>& secrets,
                           std::shared_ptr<Login> login) {
  Credentials credentials{.server_name = options.tls.server_name, .authorization = std::move(login)};
  if (options.endpoints.front().starts_with("https:")) credentials.tls = [secrets] { return secrets->tls(); };
  return credentials;
}
}  // namespace

std::shared_ptr<Core> Core::create(ClientOptions options, std::shared_ptr<Secrets> secrets,
                                   std::shared_ptr<Transport> transport) {
  if (!options.log && !options.quiet) options.log = std::bind_front(&StderrLog::write, std::make_shared<StderrLog>());
  auto core = std::make_shared<Core>(std::move(options), std::move(secrets), std::move(transport));
  core->endpoints_.set_listener([raw = core.get()] {
    raw->connection_.changed();
    if (raw->follower_) raw->follower_->endpoints_changed();
    if (const auto notify = raw->watches_.endpoints_changed.load()) notify(*raw->watches_.hub);
  });
  core->endpoints_.set_logger(
      [raw = core.get()](LogLevel level, std::string text) { raw->log(level, std::move(text)); });
  if (core->login_) core->login_->attach(core);
  if (core->secrets_) core->secrets_->set_reporter(weak_call(core.get(), &Core::log_exactly));
  core->callbacks_->set_reporter(weak_call(core.get(), &Core::log_exactly, LogLevel::kWarning));
  core->connection_.start();
  if (core->follower_) core->follower_->start();
  return core;
}

Core::Core(ClientOptions options, std::shared_ptr<Secrets> secrets, std::shared_ptr<Transport> transport)
    : keys_(std::move(options.key_prefix)),
      call_timeout_(options.call_timeout),
      log_(std::move(options.log)),
      on_call_(std::move(options.on_call)),
      secrets_(std::move(secrets)),
      login_(login_of(options, secrets_)),
      endpoints_(options.endpoints, credentials_of(options, secrets_, login_), std::move(transport)),
      callbacks_(std::make_shared<CallbackPool>(options.callback_threads)),
      log_queue_(std::make_unique<CallbackQueue>(callbacks_, "log")),
      call_queue_(std::make_unique<CallbackQueue>(callbacks_, "on_call")),
      connection_(*this, std::move(options.on_state), std::make_unique<CallbackQueue>(callbacks_, "on_state")),
      follower_(options.follow_members ? std::make_unique<MemberFollower>(*this, endpoints_.active()) : nullptr),
      probes_(std::make_shared<Probes>(endpoints_, *loop_, login_.get())) {}

Core::~Core() = default;

std::chrono::milliseconds Core::step_timeout() const { return std::min(call_timeout_, kStepTimeoutMax); }

TimePoint Core::cache_due() const { return after((call_timeout_ > kTimeoutMax ? step_timeout() : call_timeout_) / 2); }

std::unique_ptr<CallbackQueue> Core::callback_queue(std::string name) const {
  return std::make_unique<CallbackQueue>(callbacks_, std::move(name));
}

void Core::log(LogLevel level, std::string text) { log_exactly(closed_ ? LogLevel::kInfo : level, std::move(text)); }

void Core::log_exactly(LogLevel level, std::string text) {
  if (!log_ || ended()) return;
  if (level != LogLevel::kInfo) warned_ = true;
  log_queue_->post([log = log_, line = LogLine{level, escape_controls(text)}] {
    try {
      log(line);
    } catch (...) {  // reporting it would call the same function again
    }
  });
}

// Delivers the warnings of a short-lived client.
void Core::flush_log() {
  if (!warned_ || on_own_thread()) return;
  std::stop_source flushed;
  if (log_queue_->post([flushed]() mutable { flushed.request_stop(); }))
    (void)run_blocking(wait_for(*this, flushed.get_token(), Limit(after(tuning_.farewell / kLogFlushDivisor))));
}

std::shared_ptr<PendingCall> Core::new_call(Request request, const CallPolicy& policy) {
  if (OnceCall::serves(request)) return std::make_shared<OnceCall>(shared_from_this(), std::move(request), policy);
  return std::make_shared<PendingCall>(shared_from_this(), std::move(request), policy);
}

std::shared_ptr<PendingCall> Core::start(Result<Request> request, const CallPolicy& policy, Done done,
                                         Reporting reporting) {
  if (!request) {
    done(fail(std::move(request.error())));
    return nullptr;
  }
  auto call = new_call(std::move(*request), policy);  // it keeps this object alive
  run_inline(call->perform(), [this, call, reporting, done = std::move(done)](Result<Reply> reply) {
    if (on_call_ && reporting == Reporting::kOn) call_queue_->post(weak_call(this, &Core::tell, call->report()));
    done(std::move(reply));
  });
  return call;
}

Result<Reply> Core::call(Result<Request> request, const CallOptions& call) {
  if (forked()) return fail(forked_error());
  return run_blocking(send_request(*this, std::move(request), Purpose::kApplication, Limit(call, call_timeout_)));
}

void Core::report_to_caller(const CallReport& report, const Result<Reply>& reply) {
  tell(report);
  latest_response_header = reply ? reply->header : ResponseHeader{};
}

Result<std::shared_ptr<void>> Core::admit_pending_call() {
  std::shared_ptr<void> slot(&pending_calls_,
                             [core = shared_from_this()](void* /*unused*/) { --core->pending_calls_; });
  if (++pending_calls_ <= kPendingCallsMax) return slot;
  return fail(Code::kResourceExhausted,
              "the client already has " + std::to_string(kPendingCallsMax) + " pending nonblocking calls");
}

void Core::tell(const CallReport& report) {
  thread_local bool telling = false;  // calls made by the hook itself are not told
  if (!on_call_ || telling) return;
  telling = true;
  try {
    const ApplicationSignals signals;
    on_call_(report);
  } catch (...) {
    log_exactly(LogLevel::kWarning, "on_call threw an exception");
  }
  telling = false;
}

std::string Core::metrics_text() {
  if (forked()) return {};
  MetricsText text;
  metrics_.write(text);
  gauges_.write(text);
  text.family("conclave_client_exactly_once", "gauge",
              "1 if the cluster applies each write once; known after the first.");
  if (identity_.support_is_known()) text.sample({}, identity_.supported() ? 1 : 0);
  text.family("conclave_client_state", "gauge", "1 for the state that the client is in.");
  for (const auto state : {ConnectionState::kConnecting, ConnectionState::kConnected, ConnectionState::kDegraded,
                           ConnectionState::kServingFromCache, ConnectionState::kClosed})
    text.sample(label("state", to_string(state)), connection_.state() == state ? 1 : 0);
  text.family("conclave_client_member_failed", "gauge", "1 for a member that failed and has not responded since.");
  const std::uint64_t failing = endpoints_.failing();
  for (const std::size_t i : endpoint_indexes(endpoints_.active()))
    text.sample(label("endpoint", endpoints_.url(i)), static_cast<double>(failing >> i & 1));
  text.family("conclave_client_callback_exceptions_total", "counter", "Application callbacks that threw an exception.");
  text.sample({}, static_cast<double>(callbacks_->thrown()));
  return text.take();
}

std::shared_ptr<void> Core::busy() {
  ++busy_;
  return {nullptr, [core = shared_from_this()](std::nullptr_t) {
            if (--core->busy_ == 0) core->idle_.notify();
          }};
}

std::uint64_t Core::on_close(std::function<void()> end, Closer kind) {
  std::unique_lock lock(mutex_);
  if (!closed_) return closers_.try_emplace(++last_number_, kind, std::move(end)).first->first;
  lock.unlock();
  end();
  return 0;
}

void Core::forget_close(std::uint64_t number) {
  std::function<void()> dropped;
  std::scoped_lock lock(mutex_);
  const auto it = closers_.find(number);
  if (it == closers_.end()) return;
  dropped = std::move(it->second.second);
  closers_.erase(it);
}

Error Core::forked_error() {
  return {.code = Code::kFailedPrecondition,
          .outcome = Outcome::kNothingHappened,
          .message = "the client was opened before fork; open a new Client in the child process"};
}

Error Core::closed_error() {
  return {.code = Code::kFailedPrecondition, .outcome = Outcome::kNothingHappened, .message = "client is closed"};
}

bool Core::on_own_thread() const { return loop_->on_thread() || callbacks_->on_thread(); }

bool Core::wait_idle(const Limit& limit) {
  const auto idle = [this] { return busy_ == 0; };
  return run_blocking(wait_until(*this, idle_, idle, limit)).has_value();
}

Core::Closers Core::take_closers() {
  std::scoped_lock lock(mutex_);
  return std::exchange(closers_, {});
}

Status Core::close(const CallOptions& call) {
  if (forked()) return fail(forked_error());
  if (closed_.exchange(true)) return {};
  const Closers closers = take_closers();
  connection_.changed();
  const auto run = [&closers](Closer kind) {
    for (const auto& [number, closer] : closers)
      if (closer.first == kind) closer.second();
  };
  run(Closer::kImmediate);
  closing_.request_stop();
  run(Closer::kRunsApplicationCode);
  if (on_own_thread()) return {};
  const Limit limit(call, call_timeout_);
  const Limit release_limit = limit.until(after(kCloseWaitsForSettling));
  if (wait_idle(limit)) {
    release_sent_ = release_results_now(*this, release_limit);
    return {};
  }
  return fail(call.stop.stop_requested() ? Code::kCancelled : Code::kDeadlineExceeded,
              "closed, but a health check is still running, or the cluster has not confirmed the end of all sessions: "
              "their leases will expire",
              Outcome::kMayHaveHappened);
}

void Core::shut_down() {
  if (stopped_.exchange(true)) return;
  const Limit farewell(after(tuning_.farewell));
  for (const auto& [number, closer] : take_closers())  // of sessions that only a pending call keeps alive
    if (closer.first == Closer::kImmediate) closer.second();
  // Background work needs the timer thread, but no callback thread.
  if (!loop_->on_thread() && wait_idle(farewell) && !release_sent_) release_results_now(*this, farewell);
  flush_log();
  closed_ = true;
  end_.request_stop();  // cancels all calls, without warnings
  probes_->end();
  if (login_) login_->end();
  if (secrets_) secrets_->stop();
  loop_->stop();
  operations_->finish();
  firing_->stop();
  connection_.end();
  call_queue_->close();
  log_queue_->close();
  callbacks_->stop();
  completions_->flush();
}

namespace {

// Clients that end on a thread of their own. The program's end waits for them: they may still call what it has.
class Endings {
 public:
  ~Endings() {
    if (birthplace_.left()) return;
    std::unique_lock lock(mutex_);
    over_.wait(lock, [this] { return running_ == 0; });
  }

  void add(std::shared_ptr<Core> core) {
    const std::scoped_lock lock(mutex_);
    start_thread("conclave-end", [this, core = std::move(core)]() mutable {
      core->shut_down();
      core = nullptr;
      const std::scoped_lock done(mutex_);
      if (--running_ == 0) over_.notify_all();
    }).detach();
    ++running_;
  }

 private:
  const Birthplace birthplace_;
  std::mutex mutex_;
  std::condition_variable over_;
  int running_ = 0;
};

}  // namespace

// The shutdown waits for responses, which a transport thread delivers, and for the call of an inline handler.
Handle::~Handle() {
  if (on_transport_thread() || HandlerQueue::in_bypass()) {
    static Endings endings;
    try {
      endings.add(core_);
      return;
    } catch (const std::system_error&) {  // no more threads: the client ends without those responses
      if (HandlerQueue::in_bypass()) {
        core_->completions().push([core = core_] { core->shut_down(); });
        return;
      }
    }
  }
  core_->shut_down();
}

}  // namespace conclave::inline v1::internal
