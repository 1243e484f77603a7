// lock, locks and elect.
#include <csignal>
#include <cstdlib>
#include <format>

#include "base/log_queue.h"
#include "conclave/election.h"
#include "conclave/leader_view.h"
#include "conclave/lock_list.h"
#include "conclave/mutex.h"
#include "ctl/commands/kv.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"
#include "ctl/process/child_process.h"
#include "ctl/process/lease_deadline.h"
#include "ctl/process/waiting.h"

namespace ctl {
namespace {

constexpr std::chrono::milliseconds kQuietDescendantWait{100};  // for processes that are about to exit
constexpr std::chrono::milliseconds kRenewalPoll{20};

// Prints the key of a lock or leader as `get` would. Returns false if the key is gone.
bool show_held_key(Context& context, const std::string& key) {
  const conclave::OpResult result{context.client().range({.key = key}).or_throw()};
  if (result.range()->kvs.empty()) return false;
  show_kv_result(context, result);
  flush_output();
  return true;
}

conclave::Session open_session(Context& context, const Arguments& arguments) {
  std::signal(SIGPIPE, SIG_IGN);  // a closed output must not prevent the cleanup
  context.report_warnings();
  const std::stop_token stop = context.stop();
  return conclave::Session::open(context.client(), {.ttl = std::chrono::seconds(arguments.integer("ttl")),
                                                    .call = {.stop = stop},
                                                    .keepalives_per_ttl = kHolderKeepalivesPerTtl})
      .or_throw();
}

// Revokes the lease, and with it the key, before the program exits.
void close_session(conclave::Session& session) {
  if (!session.held()) return;
  if (const auto closed = session.close(); !closed)
    warn("cannot release the key, which will expire with its lease: " + closed.error().message);
}

conclave::Lock acquire_lock(Context& context, const Arguments& arguments, conclave::Session& session) {
  const std::string& name = arguments.positional[0];
  const conclave::Mutex mutex(session, name);
  const auto busy = [&](const std::string& message) {
    close_session(session);
    return Failure(Exit::kLockBusy, message);
  };
  conclave::CallOptions call{.stop = context.stop()};
  if (arguments.given("wait")) call.timeout = arguments.duration("wait");
  if (call.timeout == std::chrono::milliseconds(0)) {
    auto lock = mutex.try_lock({.stop = call.stop}).or_throw();
    if (!lock) throw busy("the lock \"" + name + "\" is in use");
    return std::move(*lock);
  }
  auto lock = mutex.lock(call);
  if (!lock && lock.error().code == conclave::Code::kDeadlineExceeded) throw busy(lock.error().message);
  if (!lock) close_session(session);
  return std::move(lock).or_throw();
}

// A lock, or the leadership of an election.
struct Hold {
  template <class Held>
  Hold(std::string description, const Held& held)
      : name(std::move(description)),
        key(held.key()),
        token(std::to_string(number(held.token()))),
        lost(held.lost()),
        is_held([&held] { return held.held(); }) {}

  Failure loss() const {
    return Failure(Exit::kLockLost,
                   name + (is_held() ? " was lost: its lease could not be renewed in time" : " was lost"));
  }

  std::string name;  // for messages
  std::string key;
  std::string token;
  std::stop_token lost;
  std::function<bool()> is_held;
};

// A waiter can get its turn just after an outage, before its next keepalive is acknowledged.
void await_renewal(Context& context, const Hold& hold, LeaseDeadline& lease) {
  while (lease.must_stop() && hold.is_held() && wait_unless_stopped(kRenewalPoll, context.stop())) continue;
  if (!hold.is_held()) throw hold.loss();
}

// Holds on until a signal arrives. If the lease is not renewed, the exit of this process is the caller's signal to stop
// working, so it comes as early as a command's SIGTERM and releases nothing.
void hold_until_interrupted(Context& context, const Arguments& arguments, const conclave::Session& session,
                            const Hold& hold) {
  LeaseDeadline lease(session, hold.is_held, arguments.duration("kill-after"));
  await_renewal(context, hold, lease);
  if (!show_held_key(context, hold.key)) throw Failure(Exit::kLockLost, hold.name + " was lost");
  const conclave::AnyStop ended({context.stop(), hold.lost});
  while (!lease.must_stop() && wait_unless_stopped(lease.time_to_stop(), ended.token())) continue;
  if (context.stop().stop_requested()) return;
  if (!hold.is_held()) throw hold.loss();
  const Exit code = report(hold.loss());
  flush_log_queues();
  std::_Exit(static_cast<int>(code));
}

// Returns false if the processes that the command has left behind did not exit by themselves.
bool await_descendants(ChildProcess& child, const Hold& hold, LeaseDeadline& lease) {
  if (child.wait_for_descendants(kQuietDescendantWait)) return true;
  if (!child.completed() || lease.must_stop()) return false;
  const std::vector<std::string> names = child.descendants();
  std::string list = names.empty() ? "" : ": " + names.front();
  if (names.size() > 1) list += " and " + std::to_string(names.size() - 1) + " more";
  print_diagnostic("conclavectl: the command has exited; keeping " + hold.name +
                   " until its background processes exit" + list);
  return child.wait_for_descendants();
}

// Runs the positional arguments from `first` on. Returns the exit code once the command's process tree is empty.
int run_while_held(Context& context, const Arguments& arguments, std::ptrdiff_t first, const conclave::Session& session,
                   const Hold& hold) {
  LeaseDeadline lease(session, hold.is_held, arguments.duration("kill-after"));
  await_renewal(context, hold, lease);
  ChildProcess child(arguments.duration("kill-after"), &lease);
  if (context.stop().stop_requested()) return 128 + context.stop_signal();
  child
      .start({arguments.positional.begin() + first, arguments.positional.end()},
             {{"CONCLAVE_FENCING_TOKEN", hold.token},
              {"CONCLAVE_LOCK_KEY", hold.key},
              {"ETCD_LOCK_KEY", hold.key},
              {"ETCD_LOCK_REV", hold.token}})
      .or_throw();
  while (const int signal = child.wait(hold.lost)) child.signal(signal);
  const std::optional<int> code = child.exit_code();
  const bool completed = child.completed();
  if (completed && await_descendants(child, hold, lease) && hold.is_held()) return code.value_or(1);
  // Without a signal, only the lease can have ended the wait. It may have been renewed since.
  const bool cut_off = !code || child.completed();
  while (!child.terminate_tree() && hold.is_held())
    warn("some processes of the command cannot be killed; keeping " + hold.name + " until they exit");
  if (cut_off || child.expired() || !hold.is_held()) throw hold.loss();
  return completed && code == 0 ? 128 + SIGTERM : code.value_or(1);  // the background work did not finish
}

void finish(conclave::Session& session, const Hold& hold, const conclave::Status& released, int code) {
  close_session(session);
  if (!released && released.error().code == conclave::Code::kAborted) throw hold.loss();
  if (code != 0) throw Failure(static_cast<Exit>(code));
}

void run_lock(Context& context, const Arguments& arguments) {
  if (arguments.dashes && (*arguments.dashes == 0 || arguments.positional.size() == 1))
    throw Failure(Exit::kBadArguments, "expected NAME before \"--\" and a command after it");
  for (const char* option : {"wait", "kill-after"}) arguments.duration(option);  // validates before locking
  conclave::Session session = open_session(context, arguments);
  conclave::Lock lock = acquire_lock(context, arguments, session);
  const Hold hold("the lock \"" + arguments.positional[0] + "\"", lock);
  int code = 0;
  if (arguments.positional.size() > 1) {
    code = run_while_held(context, arguments, 1, session, hold);
  } else {
    hold_until_interrupted(context, arguments, session, hold);
  }
  finish(session, hold, lock.unlock(), code);
}

std::string contender_mode(const conclave::LockQueue& lock, const conclave::Contender& contender) {
  if (lock.kind == conclave::LockKind::kSemaphore) return "permit";
  return contender.shared ? "shared" : "exclusive";
}

std::string requested_at(const conclave::Contender& contender) {
  if (!contender.since) return {};
  return std::format("{:%FT%TZ}", std::chrono::floor<std::chrono::seconds>(*contender.since));
}

void run_locks(Context& context, const Arguments& arguments) {
  Table table{.header = {"lock", "state", "mode", "token", "host", "pid", "requested", "lease"}, .align_left = true};
  Json list = Json::array();
  for (const conclave::LockQueue& lock : conclave::list_locks(context.client(), arguments.positional[0]).or_throw()) {
    for (const conclave::Contender& contender : lock.contenders) {
      const std::string state = contender.holds ? "holds" : "waits";
      const std::string lease = hex_id(static_cast<std::uint64_t>(contender.lease));
      table.rows.push_back({lock.name, state, contender_mode(lock, contender), std::to_string(number(contender.token)),
                            contender.host, contender.pid == 0 ? "" : std::to_string(contender.pid),
                            requested_at(contender), lease});
      list.push_back(without_empty({{"lock", lock.name},
                                    {"state", state},
                                    {"mode", contender_mode(lock, contender)},
                                    {"token", number(contender.token)},
                                    {"host", contender.host},
                                    {"pid", contender.pid},
                                    {"requested", requested_at(contender)},
                                    {"lease", lease}}));
    }
  }
  context.json() ? print_json(list) : context.show_with_header(table);
}

void observe_election(Context& context, const std::string& name) {
  context.report_warnings();
  Wakeup changed(context.stop());
  const auto view =
      conclave::LeaderView::open(context.client(), {.election = name, .on_change = [&](auto&) { changed.notify(); }})
          .or_throw();
  view.wait_ready({.timeout = context.options().call_timeout, .stop = context.stop()}).or_throw();
  while (changed.wait()) {
    if (const auto leader = view.leader()) show_held_key(context, leader->key);
  }
}

void run_elect(Context& context, const Arguments& arguments) {
  const std::string& name = arguments.positional[0];
  const bool has_command = arguments.positional.size() > 2;
  if (arguments.flag("listen") == (arguments.positional.size() >= 2))
    throw Failure(Exit::kBadArguments, "elect needs either PROPOSAL or --listen");
  const bool lacks_proposal = arguments.positional.size() == 2 && arguments.dashes == std::size_t{1} &&
                              !arguments.positional[1].starts_with('-');
  if (lacks_proposal || has_command != (arguments.dashes == std::size_t{2}))
    throw Failure(Exit::kBadArguments, "expected NAME and PROPOSAL, then optionally \"--\" and a command");
  if (arguments.flag("listen")) return observe_election(context, name);
  arguments.duration("kill-after");  // validates before campaigning
  conclave::Session session = open_session(context, arguments);
  auto term = conclave::Election(session, name).campaign(arguments.positional[1], {.stop = context.stop()});
  if (!term) {
    close_session(session);
    throw conclave::Exception(term.error());
  }
  const Hold hold("the leadership of \"" + name + "\"", *term);
  int code = 0;
  if (has_command) {
    code = run_while_held(context, arguments, 2, session, hold);
  } else {
    hold_until_interrupted(context, arguments, session, hold);
  }
  finish(session, hold, term->resign(), code);
}

std::vector<Command> lock_commands() {
  const Option ttl{.name = "ttl",
                   .value = "SECONDS",
                   .help = "Time after which a crashed or disconnected holder is replaced",
                   .fallback = "10"};
  const Option kill_after{
      .name = "kill-after",
      .value = "DURATION",
      .help = "Time between SIGTERM and SIGKILL for COMMAND's process tree; at most a fifth of --ttl in an outage",
      .fallback = "2s"};
  return {{.name = "lock",
           .usage = "NAME [-- COMMAND...]",
           .min_arguments = 1,
           .max_arguments = kAnyNumber,
           .summary = "Hold a lock, or run a command under it",
           .details = "Without COMMAND, prints the lock's key and holds the lock until it is interrupted.\n"
                      "COMMAND gets the fencing token in CONCLAVE_FENCING_TOKEN, and its exit code is passed on. The "
                      "lock is held until COMMAND and all its descendants have exited. If the lease cannot be renewed, "
                      "they get SIGTERM, then SIGKILL before it can expire. They are ended likewise if the lock is "
                      "broken, or if COMMAND exits after a signal.",
           .example = "conclavectl lock locks/billing -- ./send-invoices --month 3\n"
                      "conclavectl lock locks/cleanup --wait 0s -- ./cleanup",
           .options = {ttl,
                       {.name = "wait", .value = "DURATION", .help = "Give up after this time; 0s does not wait"},
                       kill_after},
           .run = run_lock},
          {.name = "locks",
           .usage = "PREFIX",
           .min_arguments = 1,
           .max_arguments = 1,
           .summary = "Show the holders and waiters of the locks under a prefix",
           .example = "conclavectl locks locks/ -w table",
           .output = Output::kJsonAndTable,
           .has_fields = false,
           .run = run_locks},
          {.name = "elect",
           .usage = "NAME [PROPOSAL [-- COMMAND...]]",
           .min_arguments = 1,
           .max_arguments = kAnyNumber,
           .summary = "Campaign in an election, or observe its leader",
           .details = "Once elected, prints its key and PROPOSAL, and leads until it is interrupted. With COMMAND, it "
                      "runs that instead as `lock` does, and resigns afterwards.",
           .example = "conclavectl elect elections/scheduler node-1 -- ./scheduler\nconclavectl elect --listen "
                      "elections/scheduler",
           .options = {{.name = "listen", .letter = 'l', .help = "Print each leader instead of campaigning"},
                       ttl,
                       kill_after},
           .run = run_elect}};
}

const Registrar lock_registrar(lock_commands);

}  // namespace
}  // namespace ctl
