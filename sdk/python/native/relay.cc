#include "relay.h"

#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <charconv>
#include <chrono>
#include <condition_variable>
#include <utility>

#include "completion.h"
#include "conclave/text.h"
#include "runtime/guarded.h"

using conclave::internal::AnnotatedMutex;
using conclave::internal::MutexGuard;
using conclave::python::Rows;
using conclave::python::view;

namespace {

constexpr std::size_t kLogBytesMax = 1 << 20;

struct Response {
  int status;  // CONCLAVE_HEALTH_CRITICAL also rejects a configuration
  std::string reason;
};

Rows request_of(std::int64_t kind) {
  Rows rows;
  rows.add({kind});
  return rows;
}

int status_of(const Response& response, char* reason, std::size_t reason_size) {
  const std::string_view text = conclave::truncate_utf8(response.reason, reason_size - 1);
  *std::copy(text.begin(), text.end(), reason) = '\0';
  return response.status;
}

conclave_relay& relay_of(void* user) { return *static_cast<conclave_relay*>(user); }

std::atomic<conclave_relay*> client_relay;

}  // namespace

struct conclave_relay {
  explicit conclave_relay(std::int64_t timeout_ms) : timeout(timeout_ms) {}

  void deliver() CONCLAVE_REQUIRES(mutex) {
    if (receiver == nullptr || (request.size() == 0 && !stopped)) return;
    if (const auto lines = std::exchange(dropped, 0))
      request.add({CONCLAVE_LOG_WARNING}, {}, "dropped " + std::to_string(lines) + " log lines: the handlers are slow");
    conclave::python::complete(std::exchange(receiver, nullptr), nullptr, std::exchange(request, {}));
  }

  Response exchange(Rows rows) CONCLAVE_EXCLUDES(mutex) {
    const MutexGuard lock(mutex);
    while (busy && !stopped) changed.wait(mutex);
    if (!stopped && !unanswered) {
      busy = unanswered = true;
      request = std::move(rows);
      deliver();
      const auto deadline = std::chrono::steady_clock::now() + timeout;
      while (unanswered && !stopped && changed.wait_until(mutex, deadline) == std::cv_status::no_timeout) {
      }
      busy = false;
      changed.notify_all();
    }
    if (stopped) return {CONCLAVE_HEALTH_CRITICAL, "the program is shutting down"};
    if (!unanswered) return response;
    std::array<char, 32> seconds{};
    std::to_chars(&seconds.front(), &seconds.back(), std::chrono::duration<double>(timeout).count());
    return {CONCLAVE_HEALTH_CRITICAL, std::string("the health check has not returned within ") + seconds.data() + " s"};
  }

  const std::chrono::milliseconds timeout;
  const pid_t process = ::getpid();
  AnnotatedMutex mutex;
  std::condition_variable_any changed;
  Rows request CONCLAVE_GUARDED_BY(mutex);  // that Python has not received
  Response response CONCLAVE_GUARDED_BY(mutex){};
  void* receiver CONCLAVE_GUARDED_BY(mutex) = nullptr;
  std::size_t dropped CONCLAVE_GUARDED_BY(mutex) = 0;
  bool busy CONCLAVE_GUARDED_BY(mutex) = false;  // a thread waits for a response
  bool unanswered CONCLAVE_GUARDED_BY(mutex) = false;
  bool stopped CONCLAVE_GUARDED_BY(mutex) = false;
};

conclave_relay* conclave_relay_new(int64_t timeout_ms) { return new conclave_relay(timeout_ms); }

void conclave_relay_free(conclave_relay* relay) {
  if (relay->process == ::getpid()) delete relay;
}

void conclave_relay_stop(conclave_relay* relay) {
  if (relay->process != ::getpid()) return;
  const MutexGuard lock(relay->mutex);
  relay->stopped = true;
  if (relay->unanswered) relay->request = {};
  relay->deliver();
  relay->changed.notify_all();
}

void conclave_relay_receive(conclave_relay* relay, conclave_call* call) {
  if (relay->process != ::getpid()) return conclave_call_notify(call->user);
  const MutexGuard lock(relay->mutex);
  relay->receiver = call->user;
  relay->deliver();
}

void conclave_relay_respond(conclave_relay* relay, int status, conclave_str reason) {
  if (relay->process != ::getpid()) return;
  const MutexGuard lock(relay->mutex);
  relay->response = {status, std::string(view(reason))};
  relay->unanswered = false;
  relay->changed.notify_all();
}

void conclave_relay_serve_clients(conclave_relay* relay) { client_relay = relay; }

void conclave_relay_state(conclave_connection_state state, conclave_str why, void* user) {
  conclave_relay& relay = *client_relay;
  const MutexGuard lock(relay.mutex);
  relay.request.add({state, reinterpret_cast<std::intptr_t>(user)}, {}, view(why));
  relay.deliver();
}

void conclave_relay_log(conclave_log_level level, conclave_str line, void* /*user*/) {
  conclave_relay& relay = *client_relay;
  const MutexGuard lock(relay.mutex);
  if (relay.request.size() < kLogBytesMax) {
    relay.request.add({level}, {}, view(line));
  } else {
    ++relay.dropped;
  }
  relay.deliver();
}

void conclave_relay_instances(const conclave_instances* /*now*/, void* user) {
  conclave_relay& relay = relay_of(user);
  const MutexGuard lock(relay.mutex);
  relay.request = request_of(CONCLAVE_RELAY_CHANGED);
  relay.deliver();
}

int conclave_relay_validate(const conclave_config_set* set, char* reason, size_t reason_size, void* user) {
  Rows rows = request_of(CONCLAVE_RELAY_VALIDATE);
  for (std::size_t i = 0; i < conclave_config_set_size(set); ++i) {
    const conclave_pair& pair = *conclave_config_set_at(set, i);
    rows.add({}, view(pair.key), view(pair.value));
  }
  return status_of(relay_of(user).exchange(std::move(rows)), reason, reason_size);
}

void conclave_relay_changed(const conclave_config_set* /*before*/, const conclave_config_set* /*now*/, void* user) {
  relay_of(user).exchange(request_of(CONCLAVE_RELAY_CHANGED));
}

void conclave_relay_rejected(int64_t /*revision*/, const conclave_error* why, void* user) {
  Rows rows = request_of(CONCLAVE_RELAY_REJECTED);
  rows.add({why->code}, {}, why->message);
  relay_of(user).exchange(std::move(rows));
}

void conclave_relay_opened(conclave_relay* relay) { relay->exchange(request_of(CONCLAVE_RELAY_OPENED)); }

conclave_health conclave_relay_check(char* reason, size_t reason_size, void* user) {
  return status_of(relay_of(user).exchange(request_of(0)), reason, reason_size);
}
