#include "client/core.h"

#include <future>
#include <optional>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "client/stderr_log.h"
#include "codec/codec.h"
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
// How long the end of a client waits for background work; the rest of the promised 200 ms is for stopping threads.
constexpr std::chrono::milliseconds kFarewell{150};
constexpr std::chrono::milliseconds kLogFlush{25};

// Whether the revision in the answer's header is as new as the cluster, and not only as the member that answers.
bool newest_answer(const Request& request) {
  const std::string_view path = request.path;
  if (path == path::kRange) return request.body.find("\"serializable\"") == std::string::npos;
  if (path == path::kTxn) return request.body.find("\"request_put\"") != std::string::npos;  // goes through the log
  return path == path::kPut || path == path::kDelete || path == path::kLeaseGrant;
}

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
  std::vector<std::string> warnings = std::move(options.environment_warnings);
  if (!options.log && !options.quiet) options.log = std::bind_front(&StderrLog::write, std::make_shared<StderrLog>());
  auto core = std::make_shared<Core>(std::move(options), std::move(secrets), std::move(transport));
  for (std::string& warning : warnings) core->log(LogLevel::kWarning, std::move(warning));
  core->endpoints_.set_listener([raw = core.get()] {
    raw->connection_.changed();
    if (raw->follower_) raw->follower_->endpoints_changed();
    if (const auto notify = raw->watches_.endpoints_changed.load()) notify(*raw->watches_.hub);
  });
  core->endpoints_.set_logger(
      [raw = core.get()](LogLevel level, std::string text) { raw->log(level, std::move(text)); });
  if (core->login_) core->login_->attach(core);
  if (core->secrets_) core->secrets_->set_reporter(weak_call(core.get(), &Core::log));
  core->callbacks_->set_reporter(weak_call(core.get(), &Core::log, LogLevel::kWarning));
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
      follower_(options.follow_members ? std::make_unique<MemberFollower>(*this, endpoints_.active()) : nullptr) {}

std::unique_ptr<CallbackQueue> Core::callback_queue(std::string name) const {
  return std::make_unique<CallbackQueue>(callbacks_, std::move(name));
}

void Core::log(LogLevel level, std::string text) {
  if (!log_ || ended_) return;
  if (closed_ && text.find(closed_error().message) != text.npos) level = LogLevel::kInfo;  // canceled by close()
  if (level != LogLevel::kInfo) warned_ = true;
  log_queue_->post([log = log_, line = LogLine{level, std::move(text)}] {
    try {
      log(line);
    } catch (...) {  // reporting it would call the same function again
    }
  });
}

// Delivers the warnings of a short-lived client.
void Core::flush_log() {
  if (!warned_ || on_own_thread()) return;
  const auto flushed = std::make_shared<std::promise<void>>();
  const auto done = flushed->get_future();
  if (log_queue_->post([flushed] { flushed->set_value(); })) done.wait_for(kLogFlush);
}

Request Core::persistent_request(const char* path, std::string body, Effect effect) const {
  return {.path = path,
          .body = std::move(body),
          .effect = effect,
          .deadline = after(call_timeout_),
          .attempt_max = call_timeout_ / 2,
          .budgeted = false,
          .hedged = false};
}

std::shared_ptr<Call> Core::start(Request request, Done done) {
  Done heard = [this, known = history_.known(), newest = newest_answer(request),
                done = std::move(done)](Result<Reply> reply) {  // the call holds us
    if (reply) history_.heard(header_revision(reply->json), known, newest);
    done(std::move(reply));
  };
  auto call = std::make_shared<Call>(shared_from_this(), std::move(request), std::move(heard));
  {
    std::scoped_lock lock(mutex_);
    calls_.emplace(call.get(), call);
  }
  budget_.called(BootClock::now());
  call->start();
  return call;
}

void Core::forget(Call* call) {
  std::scoped_lock lock(mutex_);
  calls_.erase(call);
}

Result<Reply> Core::call(Request request, const std::stop_token& stop) {
  if (forked()) return fail(forked_error());
  struct Wait {
    std::mutex mutex;
    std::condition_variable done;
    std::optional<Result<Reply>> result;
  };
  const auto wait = std::make_shared<Wait>();
  request.by_caller = true;
  const auto call = start(std::move(request), [wait](Result<Reply> result) {
    std::unique_lock lock(wait->mutex);
    wait->result = std::move(result);
    lock.unlock();  // who is woken needs it at once
    wait->done.notify_one();
  });
  const std::stop_callback on_stop(stop, [&call] { call->cancel(Code::kCancelled, "stopped by the caller"); });
  std::unique_lock lock(wait->mutex);
  wait->done.wait(lock, [&] { return wait->result.has_value(); });
  lock.unlock();
  tell(call->report());
  latest_response_header = *wait->result ? decode_header((*wait->result)->json) : ResponseHeader{};
  return std::move(*wait->result);
}

Result<Reply> Core::call(const char* path, Result<Json> body, Effect effect, const CallOptions& call) {
  if (!body) return fail(std::move(body.error()));
  if (call.stop.stop_requested()) return fail(Code::kCancelled, "stopped by the caller");
  return this->call(
      Request{.path = path, .body = body->dump(), .effect = effect, .deadline = deadline_of(call, call_timeout_)},
      call.stop);
}

void Core::finished(const CallReport& report, bool by_caller) {
  metrics_.finished(report);
  if (!on_call_ || by_caller) return;
  call_queue_->post(weak_call(this, &Core::tell, report));
}

void Core::tell(const CallReport& report) {
  thread_local bool telling = false;  // calls made by the hook itself are not told
  if (!on_call_ || telling) return;
  telling = true;
  try {
    const ApplicationSignals signals;
    on_call_(report);
  } catch (...) {
    log(LogLevel::kWarning, "on_call threw an exception");
  }
  telling = false;
}

std::string Core::metrics_text() {
  if (forked()) return {};
  MetricsText text;
  metrics_.write(text);
  text.family("conclave_client_state", "gauge", "1 for the state that the client is in.");
  for (const auto state : {ConnectionState::kConnecting, ConnectionState::kConnected, ConnectionState::kDegraded,
                           ConnectionState::kServingFromCache, ConnectionState::kClosed})
    text.sample("state=\"" + std::string(to_string(state)) + "\"", connection_.state() == state ? 1 : 0);
  text.family("conclave_client_member_failed", "gauge", "1 for a member that failed and has not responded since.");
  const std::uint64_t failing = endpoints_.failing();
  for (const std::size_t i : endpoint_indexes(endpoints_.active()))
    text.sample("endpoint=\"" + endpoints_.url(i) + "\"", static_cast<double>(failing >> i & 1));
  text.family("conclave_client_callback_exceptions_total", "counter", "Application callbacks that threw an exception.");
  text.sample({}, static_cast<double>(callbacks_->thrown()));
  return text.take();
}

std::shared_ptr<void> Core::busy() {
  {
    std::scoped_lock lock(mutex_);
    ++busy_;
  }
  return {nullptr, [core = shared_from_this()](std::nullptr_t) {
            std::scoped_lock lock(core->mutex_);
            if (--core->busy_ == 0) core->idle_.notify_all();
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

bool Core::wait_idle(TimePoint until, const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  while (busy_ > 0 && !stop.stop_requested()) {
    const auto now = BootClock::now();
    if (now >= until) return false;
    const auto step = std::min<std::chrono::nanoseconds>(until == kNever ? std::chrono::hours(1) : until - now,
                                                         std::chrono::hours(1));
    idle_.wait_for(lock, stop, step, [this] { return busy_ == 0; });
  }
  return busy_ == 0;
}

void Core::cancel_calls(bool background_too) {
  std::vector<std::shared_ptr<Call>> calls;
  {
    std::scoped_lock lock(mutex_);
    for (const auto& [raw, weak] : calls_) {
      auto call = weak.lock();
      if (call && (background_too || !call->background())) calls.push_back(std::move(call));
    }
  }
  for (const auto& call : calls) call->cancel(closed_error().code, closed_error().message);
}

Status Core::close(const CallOptions& call) {
  if (forked()) return fail(forked_error());
  if (closed_.exchange(true)) return {};
  decltype(closers_) closers;
  {
    std::scoped_lock lock(mutex_);
    closers.swap(closers_);
  }
  connection_.changed();
  const auto run = [&closers](Closer kind) {
    for (const auto& [number, closer] : closers)
      if (closer.first == kind) closer.second();
  };
  run(Closer::kImmediate);
  cancel_calls(false);
  run(Closer::kWaitsForHealthChecks);
  run(Closer::kWaitsForCallbacks);
  if (on_own_thread()) return {};
  if (wait_idle(deadline_of(call, call_timeout_), call.stop)) return {};
  return fail(call.stop.stop_requested() ? Code::kCancelled : Code::kDeadlineExceeded,
              "closed, but the cluster has not confirmed the end of all sessions: their leases will expire",
              Outcome::kMayHaveHappened);
}

void Core::shut_down() {
  if (stopped_.exchange(true)) return;
  if (!on_own_thread()) wait_idle(after(kFarewell), {});
  ended_ = true;  // the calls that the shutdown itself cancels are not worth a warning
  flush_log();
  closed_ = true;
  cancel_calls(true);
  probes_->end();
  if (login_) login_->end();
  if (secrets_) secrets_->stop();
  loop_->stop();
  firing_->stop();
  connection_.end();
  call_queue_->close();
  log_queue_->close();
  callbacks_->stop();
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

Handle::~Handle() {
  if (on_transport_thread()) {
    static Endings endings;
    try {  // elsewhere: it waits for answers, which come by this thread
      endings.add(core_);
      return;
    } catch (const std::system_error&) {  // no more threads: then here, and without those answers
    }
  }
  core_->shut_down();
}

}  // namespace conclave::inline v1::internal
