// lock, locks and elect.
#include <csignal>
#include <ctime>

#include "conclave/election.h"
#include "conclave/leader_view.h"
#include "conclave/lock_list.h"
#include "conclave/mutex.h"
#include "ctl/commands/kv.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"
#include "ctl/process/child_process.h"
#include "ctl/process/waiting.h"

namespace ctl {
namespace {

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
  return conclave::Session::open(context.client(),
                                 {.ttl = std::chrono::seconds(arguments.integer("ttl")), .call = {.stop = stop}})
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

int run_under_lock(Context& context, const Arguments& arguments, const conclave::Lock& lock) {
  const std::string token = std::to_string(number(lock.token()));
  ChildProcess child(arguments.duration("kill-after"), [&] { return lock.held(); });
  if (context.stop().stop_requested()) return 128 + context.stop_signal();
  child
      .start({arguments.positional.begin() + 1, arguments.positional.end()}, {{"CONCLAVE_FENCING_TOKEN", token},
                                                                              {"CONCLAVE_LOCK_KEY", lock.key()},
                                                                              {"ETCD_LOCK_KEY", lock.key()},
                                                                              {"ETCD_LOCK_REV", token}})
      .or_throw();
  while (const int signal = child.wait(lock.lost())) child.signal(signal);
  const int code = child.exit_code().value_or(1);
  if (child.completed() && lock.held()) return code;
  // Nothing is printed before this, because a write to a full pipe would block.
  while (!child.terminate_tree() && lock.held())
    warn("some processes of the command cannot be killed; keeping the lock until they exit");
  if (lock.held()) return code;
  throw Failure(Exit::kLockLost, "the lock \"" + arguments.positional[0] + "\" was lost");
}

void run_lock(Context& context, const Arguments& arguments) {
  if (arguments.dashes && (*arguments.dashes == 0 || arguments.positional.size() == 1))
    throw Failure(Exit::kBadArguments, "expected NAME before \"--\" and a command after it");
  for (const char* option : {"wait", "kill-after"}) arguments.duration(option);  // validates before locking
  conclave::Session session = open_session(context, arguments);
  conclave::Lock lock = acquire_lock(context, arguments, session);
  int code = 0;
  if (arguments.positional.size() > 1) {
    code = run_under_lock(context, arguments, lock);
  } else if (show_held_key(context, lock.key())) {
    wait_for_any({context.stop(), lock.lost()});
  }
  const conclave::Status released = lock.unlock();
  close_session(session);
  if (!released && released.error().code == conclave::Code::kAborted)
    throw Failure(Exit::kLockLost, "the lock \"" + arguments.positional[0] + "\" was lost");
  if (code != 0) throw Failure(static_cast<Exit>(code));
}

std::string contender_mode(const conclave::LockQueue& lock, const conclave::Contender& contender) {
  if (lock.kind == conclave::LockKind::kSemaphore) return "permit";
  return contender.shared ? "shared" : "exclusive";
}

std::string requested_at(const conclave::Contender& contender) {
  if (!contender.since) return {};
  const std::time_t seconds = std::chrono::system_clock::to_time_t(*contender.since);
  std::tm utc{};
  std::string text(32, '\0');
  text.resize(std::strftime(text.data(), text.size(), "%FT%TZ", ::gmtime_r(&seconds, &utc)));
  return text;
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
  if (arguments.flag("listen") == (arguments.positional.size() == 2))
    throw Failure(Exit::kBadArguments, "elect needs either PROPOSAL or --listen");
  if (arguments.flag("listen")) return observe_election(context, name);
  conclave::Session session = open_session(context, arguments);
  auto term = conclave::Election(session, name).campaign(arguments.positional[1], {.stop = context.stop()});
  if (term && show_held_key(context, term->key())) wait_for_any({context.stop(), term->lost()});
  const bool lost = term && !context.stop().stop_requested();
  close_session(session);
  if (!term) throw conclave::Exception(term.error());
  if (lost) throw Failure(Exit::kLockLost, "the leadership of \"" + name + "\" was lost");
}

std::vector<Command> lock_commands() {
  const Option ttl{.name = "ttl",
                   .value = "SECONDS",
                   .help = "Time after which a crashed or disconnected holder is replaced",
                   .fallback = "10"};
  return {{.name = "lock",
           .usage = "NAME [-- COMMAND...]",
           .min_arguments = 1,
           .max_arguments = kAnyNumber,
           .summary = "Hold a lock, or run a command under it",
           .details = "Without COMMAND, prints the lock's key and holds the lock until it is interrupted.\n"
                      "COMMAND gets the fencing token in CONCLAVE_FENCING_TOKEN, and its exit code is passed on. If "
                      "the lock is lost, COMMAND and its descendants get SIGTERM, then SIGKILL. If COMMAND exits after "
                      "a signal, its descendants are ended likewise before the lock is released.",
           .example = "conclavectl lock locks/billing -- ./send-invoices --month 3\n"
                      "conclavectl lock locks/cleanup --wait 0s -- ./cleanup",
           .options = {ttl,
                       {.name = "wait", .value = "DURATION", .help = "Give up after this time; 0s does not wait"},
                       {.name = "kill-after",
                        .value = "DURATION",
                        .help = "Time between SIGTERM and SIGKILL for COMMAND's process tree",
                        .fallback = "2s"}},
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
           .usage = "NAME [PROPOSAL]",
           .min_arguments = 1,
           .max_arguments = 2,
           .summary = "Campaign in an election, or observe its leader",
           .details = "Once elected, prints its key and PROPOSAL, and leads until it is interrupted.",
           .example = "conclavectl elect elections/scheduler node-1\nconclavectl elect --listen elections/scheduler",
           .options = {{.name = "listen", .letter = 'l', .help = "Print each leader instead of campaigning"}, ttl},
           .run = run_elect}};
}

const Registrar lock_registrar(lock_commands);

}  // namespace
}  // namespace ctl
