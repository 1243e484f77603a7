// The server from its ports to its end.
#include "cmd/run.h"

#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <future>
#include <optional>
#include <thread>

#include "base/log.h"
#include "base/log_files.h"
#include "base/log_queue.h"
#include "base/text.h"
#include "base/thread.h"
#include "base/world.h"
#include "clients/monitor.h"
#include "cmd/access_control.h"
#include "cmd/backup_job_metrics.h"
#include "cmd/call_metrics.h"
#include "cmd/component_options.h"
#include "cmd/data_guard.h"
#include "cmd/directory_checks.h"
#include "cmd/disk_metrics.h"
#include "cmd/request_timer.h"
#include "cmd/scheduled_backups.h"
#include "cmd/service_manager.h"
#include "cmd/tls_setup.h"
#include "config/initial_cluster.h"
#include "http/server.h"
#include "member/member.h"
#include "member/runtime/stage_thread.h"
#include "peer/network.h"
#include "rpc/access/admission.h"
#include "rpc/access/quarantine.h"
#include "rpc/services/context.h"
#include "rpc/services/watch.h"

namespace {

// With http::Server::kRefusalPatience they let it exit within 1.5 s of SIGTERM.
constexpr auto kHandOverPatience = std::chrono::milliseconds(400);
constexpr auto kStopPatience = std::chrono::milliseconds(600);
constexpr auto kSlowWritesTimeout = std::chrono::seconds(4);  // in addition; within Docker's grace period of 10 s
constexpr auto kShutdownTimeout = std::chrono::seconds(8);    // of all steps together
constexpr auto kReadyPatience = std::chrono::seconds(3);
constexpr int kWakeMain = SIGUSR1;  // the member has something to tell; otherwise it means nothing
constexpr timespec kReadyPoll{.tv_sec = 0, .tv_nsec = 1'000'000};
constexpr timespec kServingPoll{.tv_sec = 1, .tv_nsec = 0};
constexpr auto kSideJobRetryInterval = std::chrono::seconds(1);
constexpr auto kBackupOpenTimeout = std::chrono::seconds(1);

Error with_advice(Error error, const char* flag) {
  if (error.code == Code::kUnavailable)
    error.message += std::string("; stop the process that uses the address, or change ") + flag;
  return error;
}

int failed(const Error& error) {
  log_error("conclave cannot start", {{"error", error.message}});
  write_stderr("conclave: " + error.message + "\n");
  return 1;
}

// What the member says when it cannot go on as it is; the signal only wakes main.
class MemberEnd {
 public:
  void fail(const Error& error) {
    {
      MutexLock lock(mutex_);
      if (!error_) error_ = error;
    }
    kill(getpid(), kWakeMain);
  }
  std::optional<Error> error() const {
    MutexLock lock(mutex_);
    return error_;
  }

 private:
  mutable Mutex mutex_;
  std::optional<Error> error_ GUARDED_BY(mutex_);
};

// The listeners of --listen-metrics-urls. A member can serve without them.
class MetricsPort {
 public:
  MetricsPort(http::Server& server, std::vector<std::string> urls) : server_(server), urls_(std::move(urls)) {}

  Status bind() {
    const Status bound = server_.listen(urls_);
    if (!bound) return fail(with_advice(bound.error(), "--listen-metrics-urls"));
    bound_ = true;
    return {};
  }
  // Starts the server if it is not running, and first binds it if that has failed so far.
  void try_start() {
    if (started_ || urls_.empty()) return;
    if (!bound_) {
      if (!bind()) return;
      log_info("the metrics listener is now open");
    }
    server_.start();
    started_ = true;
  }
  void stop() { server_.stop(std::chrono::milliseconds(0)); }

 private:
  http::Server& server_;
  const std::vector<std::string> urls_;
  bool bound_ = false;
  bool started_ = false;
};

// Unlike is_initialized(), still true after a first start that failed before the member ran.
bool is_unused(const member::Member& member) {
  return member.state().raft.last_index <= member::kFoundingIndex && member.revision() <= 1;
}

void log_end(int signal, const MemberEnd& end) {
  if (const auto error = end.error()) {
    log_error("shutting down because the member cannot continue", {{"error", error->message}});
  } else {
    log_info("stopping", {{"signal", signal}});
  }
}

// The others need no election timeout to find out that a leader is gone which hands over before. Clients are still
// served meanwhile: by its successor, at the end.
void hand_over(member::Member& member) {
  auto over = std::make_shared<std::promise<bool>>();
  auto result = over->get_future();
  member.transfer_leadership(raft::kNobody, [over](const Status& status) { over->set_value(status.has_value()); });
  if (result.wait_for(kHandOverPatience) != std::future_status::ready) {
    log_warn("leadership transfer timed out; the remaining members will elect a leader");
  } else if (result.get()) {
    log_info("leadership transferred");
  }
}

// Stopping waits for threads that use a disk, which may hang. Exiting without them is as safe as a crash.
void exit_if_shutdown_hangs(int status) {
  std::thread([status] {
    begin_thread("exit");
    std::promise<void> never;
    never.get_future().wait_for(kShutdownTimeout);
    log_warn("exiting without closing the Raft log and the store, because the shutdown takes too long; check the disk");
    flush_log_queues();
    std::_Exit(status);
  }).detach();
}

bool has_leader(const member::Member& member) { return member.state().raft.leader != raft::kNobody; }

// Until a signal asks to stop, or the member has to.
void serve(member::Member& member, rpc::Context& context, AccessControl& access, http::Server& clients,
           http::Server& peers, MetricsPort& metrics_port, ScheduledBackups& backups, clients::Monitor& client_monitor,
           MemberEnd& end) {
  const sigset_t signals = stop_signals();
  Clock& clock = real_world().clock;
  const auto begin = clock.monotonic();
  DataGuard guard(real_world(), member.options(), [&](const Error& error) {
    member.refuse();
    end.fail(error);
  });
  member::StageThread guard_thread(guard, clock);
  if (guard.step() != member::kWhenWoken) guard_thread.start();
  peers.start();  // the peer network passes it the connections that are not from members
  metrics_port.try_start();
  member.start();
  context.large->start();
  context.turns->start();
  backups.start();
  int signal = -1;
  bool serving = false;
  auto retry_at = begin + kSideJobRetryInterval;
  const auto wait = [&](const timespec& timeout) {
    signal = sigtimedwait(&signals, nullptr, &timeout);
    if (signal == SIGHUP) {
      reopen_log_files();  // the audit log notices a rotation by itself
      log_info("received SIGHUP, which reopens the log files; send SIGTERM to stop the member");
    }
    if (clock.monotonic() < retry_at) return;
    retry_log_files();
    metrics_port.try_start();
    client_monitor.step();
    retry_at = clock.monotonic() + kSideJobRetryInterval;
  };
  const auto is_over = [&] { return signal == SIGTERM || signal == SIGINT || end.error(); };
  // A diverged member never becomes ready, but stays up so that it can be diagnosed.
  const auto is_started = [&] {
    const member::Member::State state = member.state();
    return state.ready || state.integrity.diverged;
  };
  const auto backups_started = clock.monotonic();
  while (!is_over() && backups.is_opening() && clock.monotonic() < backups_started + kBackupOpenTimeout)
    wait(kReadyPoll);
  if (!is_over() && backups.is_opening()) log_warn("--backup-dir does not respond; backups begin when it does");
  while (!is_over() && !is_started()) {
    wait(kReadyPoll);
    if (!serving && clock.monotonic() > begin + kReadyPatience) {
      log_warn("accepting client connections before the member is ready; check /readyz");
      clients.start();
      serving = true;
    }
  }
  if (!is_over()) {
    if (!serving) clients.start();
    if (member.serving())
      log_info("ready to serve client requests", {{"client_urls", comma_separated(clients.urls())}});
    access.warn_about_open_listeners(*member.auth().state());
    notify_service_manager("READY=1");
    while (!is_over()) wait(kServingPoll);
  }
  log_end(signal, end);
  exit_if_shutdown_hangs(end.error() ? 1 : 0);
  notify_service_manager("STOPPING=1");
  backups.request_stop();
  const bool had_leader = has_leader(member);  // the member knows none during the election that the transfer starts
  if (!end.error()) hand_over(member);
  context.turns->stop();
  clients.stop(kStopPatience, [&] {
    // A write that is only slow, for example behind a busy disk, would otherwise end with an unknown outcome.
    const auto deadline = clock.monotonic() + kSlowWritesTimeout;
    if (had_leader || has_leader(member)) {
      while (!end.error() && member.state().proposals_waiting > 0 && clock.monotonic() < deadline) wait(kReadyPoll);
    }
    member.refuse();
  });
  peers.stop(std::chrono::milliseconds(0));
  metrics_port.stop();
  guard_thread.stop();
  context.large->stop();
  context.write_responses->stop();
  access.stop();
  member.stop();
}

}  // namespace

// The ports are bound before the data folder is touched: one that is taken is the most common mistake.
int run(const config::Options& options, const Descriptors& descriptors) {
  metrics::Registry metrics;
  const auto activity = std::make_shared<member::Activity>();
  RequestTimer timer(real_world().clock, *activity, metrics,
                     {.slow_from = options.warning_unary_request_duration, .extensive = options.extensive_metrics});
  rpc::Readers readers(options.io_threads);
  http::Router client_routes;
  http::Router peer_routes;
  http::ServerOptions client_port = server_options(options, descriptors.clients_max, readers.hooks());
  auto tls = client_tls(options);
  if (!tls) return failed(tls.error());
  client_port.tls = std::move(*tls);
  const member::Member* serving = nullptr;  // until it is open, nobody is served
  client_port.has_leader = [&serving] { return serving->state().raft.leader != raft::kNobody; };
  client_port.leaderless_max = options.election_timeout;
  client_port.refuses_clients = [&serving] { return !serving->serving(); };
  client_port.host_whitelist = options.host_whitelist;
  const size_t others_max = descriptors.requests_of_peer_port_max / 2;
  http::ServerOptions metrics_port = server_options(options, others_max, {});
  metrics_port.io_threads = 1;
  metrics_port.tls = client_port.tls;
  http::Server clients(client_routes, std::move(client_port));
  const bool has_http_urls = !options.listen_client_http_urls.empty();
  if (auto bound =
          clients.listen(texts(options.listen_client_urls), has_http_urls ? http::Serves::kGrpc : http::Serves::kAll);
      !bound) {
    return failed(with_advice(bound.error(), "--listen-client-urls"));
  }
  if (auto bound = clients.listen(texts(options.listen_client_http_urls), http::Serves::kHttp1); !bound) {
    return failed(with_advice(bound.error(), "--listen-client-http-urls"));
  }
  auto peer_port = peer::Listener::bind(texts(options.listen_peer_urls), options.socket_reuse_port);
  if (!peer_port) return failed(with_advice(peer_port.error(), "--listen-peer-urls"));
  const auto peer_tls = load_peer_tls(options);
  if (!peer_tls) return failed(peer_tls.error());
  http::Server peers(peer_routes, server_options(options, others_max, {}));
  http::Router metrics_routes;
  http::Server metrics_server(metrics_routes, std::move(metrics_port));
  MetricsPort metrics_listeners(metrics_server, texts(options.listen_metrics_urls));
  if (const Status bound = metrics_listeners.bind(); !bound) {
    if (!is_initialized(options)) return failed(bound.error());
    log_error("cannot open the metrics listener; retrying", {{"error", bound.error().message}});
  }

  add_tls_metrics(metrics, "client", clients.tls() != nullptr ? clients.tls() : metrics_server.tls());
  add_tls_metrics(metrics, "peer", *peer_tls);
  AccessControl access(options, real_world());
  if (const Status loaded = access.load_token_keys(); !loaded) return failed(loaded.error());
  MemberEnd end;
  rpc::Quarantine quarantine;
  auto member = member::Member::open(
      real_world(), member_options(options), metrics,
      {.on_failure = [&end](const Error& error) { end.fail(error); },
       .network =
           [&](uint64_t cluster_id, uint64_t member_id, uint64_t folder_id) {
             return peer::make_network(
                 {.cluster_id = cluster_id,
                  .member_id = member_id,
                  .folder_id = folder_id,
                  .own_urls = texts(options.initial_advertise_peer_urls),
                  .listener = std::move(*peer_port),
                  .election_timeout = options.election_timeout,
                  .take_http = [&peers](int socket, auto session) { peers.adopt(socket, std::move(session)); },
                  .tls = *peer_tls,
                  .check_peer_address = !options.peer_skip_client_san_verification},
                 metrics);
           },
       .ask_cluster =
           [&peer_tls](const auto& urls, Network::Question question) {
             return peer::ask_cluster(urls, question, peer::kAskTimeout, *peer_tls);
           },
       .on_diverged = [&quarantine] { quarantine.end_streams(); },
       .on_stalled = [&quarantine](const member::Stall& stall) { quarantine.end_streams(stall); },
       .activity = activity});
  if (!member) return failed(member.error());
  ScheduledBackups backups;
  if (const Status opened = backups.open(options, real_world(), **member, metrics, is_unused(**member)); !opened) {
    return failed(opened.error());
  }
  quarantine.guard(**member);
  readers.serve(**member);
  serving = member->get();

  const rpc::MemberHeader header(**member);
  rpc::Counters counters(metrics);
  rpc::LargeReads large({.reader = [&member] { return (*member)->reader(); },
                         .damaged = [&member](const Error& error) { (*member)->damaged(error); }});
  rpc::Turns turns(**member, options.max_request_bytes);
  rpc::WriteResponses write_responses((*member)->options().response_bytes_max,
                                      [&member] { return (*member)->reader(); });
  WorkerPool watch_worker("watch-large", 1, SIZE_MAX);  // the limit on streams bounds its queue
  rpc::Context context{**member, header, readers,         counters, {options.max_request_bytes, options.max_txn_ops},
                       &large,   &turns, &write_responses};
  clients::Monitor client_monitor(clients.ledger(), real_world().clock, (*member)->options().quota_bytes,
                                  [&member] { return (*member)->state().store.size_in_use_bytes; });
  rpc::LearnerAdmission admission(**member);
  const auto gate = access.open_gate(**member, metrics, is_unused(**member));
  if (!gate) return failed(gate.error());
  client_routes.intercept({
      &admission,   // first: a learner's refusals are neither timed nor audited
      &timer,       // before the next two, so that their refusals and the gate's waiting are measured
      &quarantine,  // before the gate, which would rely on a diverged member's users and roles
      *gate,        // last: it may resume a call on another thread, and it guards the service's own stream handler
  });
  access.add_auth_service(client_routes, context);
  rpc::add_kv(client_routes, context);
  rpc::add_once(client_routes, context);
  rpc::add_batch(client_routes);
  rpc::add_range_stream(client_routes, context);
  rpc::add_watch(client_routes, (*member)->watches(), header, watch_worker);
  rpc::add_lease(client_routes, context);
  rpc::add_cluster(client_routes, context);
  rpc::add_maintenance(client_routes, context);
  rpc::add_clients(client_routes, context, client_monitor);
  rpc::add_election(client_routes, context);
  rpc::add_lock(client_routes, context);
  rpc::add_grpc_health(client_routes);
  rpc::add_reflection(client_routes);
  rpc::add_health(client_routes, context);
  rpc::add_version(client_routes);
  rpc::add_info(client_routes, context, metrics);
  rpc::add_version(peer_routes);
  rpc::add_peer_info(peer_routes, context);
  add_backup_job_metrics(metrics, **member);
  add_disk_metrics(metrics, (*member)->options());
  metrics.gauge("conclave_log_files_failing", "Files of --log-outputs that cannot be opened or written.",
                [] { return static_cast<double>(failing_log_files()); });
  metrics.counter_from("conclave_log_lines_lost_total", "Log lines that a blocked or failing output did not take.",
                       [] { return static_cast<double>(lost_log_lines()); });
  add_call_metrics(metrics, client_routes, clients);
  rpc::add_health(metrics_routes, context);
  metrics_routes.plain(*client_routes.find_path("/metrics")->plain);
  serve(**member, context, access, clients, peers, metrics_listeners, backups, client_monitor, end);
  const int status = end.error() ? 1 : 0;
  if (!backups.stopped()) {
    flush_log_queues();
    std::_Exit(status);
  }
  return status;
}

sigset_t stop_signals() {
  sigset_t set;
  sigemptyset(&set);
  for (const int signal : {SIGTERM, SIGINT, SIGHUP, kWakeMain}) sigaddset(&set, signal);
  return set;
}
