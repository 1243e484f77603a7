// The services of network_test.py: network_service ROLE [ARGUMENT]. Each uses the SDK's default options, takes its
// connection settings from the environment and runs until stdin closes. An output line is "SECONDS EVENT TEXT".
#include <atomic>
#include <chrono>
#include <cstdio>
#include <map>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "conclave/conclave.h"

namespace {

using namespace conclave;
using namespace std::chrono_literals;

double monotonic() {
  return std::chrono::duration<double>(std::chrono::steady_clock::now().time_since_epoch()).count();
}

void emit(const char* event, const std::string& text = {}, double at = monotonic()) {
  std::printf("%.6f %s %s\n", at, event, text.c_str());
  (void)std::fflush(stdout);
}

template <class T>
bool succeeded(const std::string& call, const Result<T>& result) {
  if (result) return true;
  emit(result.error().outcome == Outcome::kMayHaveHappened ? "unknown" : "failed",
       call + ' ' + to_string(result.error()));
  return false;
}

void ready_until_input() {
  emit("ready");
  (void)std::getchar();
}

Client open_client(bool report_state = false) {
  ClientOptions options = ClientOptions::from_environment().or_throw();
  options.log = [](const LogLine& line) { emit(line.level == LogLevel::kInfo ? "info" : "warning", line.text); };
  if (report_state)
    options.on_state = [](ConnectionState state, const auto&) { emit("state", std::string(to_string(state))); };
  return Client::open(options).or_throw();
}

Session open_session(const Client& client) {
  const auto on_state = [](SessionState state, const std::string& why) {
    if (state == SessionState::kLost) emit("lost", why);
  };
  return Session::open(client, {.on_state = on_state, .call = {.timeout = 30s}, .reopen = true}).or_throw();
}

struct Order {
  std::string id;
  bool maybe_written = false;
};

// Only an unknown outcome makes the next attempt conditional, so a wrongly reported failure doubles the order.
bool write_order(const Lock& lock, Order& order) {
  const std::string key = "app/orders/" + order.id;
  Txn txn;
  if (order.maybe_written) txn.when(compare::create_revision(key) == 0);
  const auto written = lock.commit(txn.then(op::put(key, std::to_string(number(lock.token())))));
  if (succeeded("commit", written)) return true;
  order.maybe_written = order.maybe_written || written.error().outcome == Outcome::kMayHaveHappened;
  return false;
}

// Pushes orders, pops those of any worker, and writes them under one lock.
void orders(const std::string& name) {
  const Client client = open_client();
  const Session session = open_session(client);
  const std::jthread worker([&](const std::stop_token& stop) {
    const Queue queue{client, "app/queue"};
    const Mutex mutex{session, "app/lock"};
    std::optional<Order> order;
    for (int n = 0; order || !stop.stop_requested(); ++n) {
      std::this_thread::sleep_for(20ms);  // limits the load
      if (!order) {
        const std::string id = name + '-' + std::to_string(n);
        if (succeeded("push " + id, queue.push(id))) emit("pushed", id);
        const auto popped = queue.try_pop();
        if (!succeeded("pop", popped) || !*popped) continue;
        order = Order{popped->value_or("")};
      }
      auto lock = mutex.lock();
      if (!succeeded("lock", lock)) continue;
      const auto report_held = [&] {
        if (const double at = monotonic(); lock->held()) emit("held", std::to_string(number(lock->token())), at);
      };
      report_held();
      if (write_order(*lock, *order)) {
        emit("written", order->id);
        order.reset();
      }
      report_held();
      succeeded("unlock", lock->unlock());
    }
  });
  ready_until_input();
}

// Keeps two calls of one kind in flight, so that a fault meets them. Every call has its own order ID.
void writer(const std::string& call) {
  const Client client = open_client();
  const Session session = open_session(client);
  const Lock lock = Mutex{session, "app/writer-" + call}.lock().or_throw();
  const Queue queue{client, "app/direct"};
  std::atomic<int> next{0};
  const auto work = [&](const std::stop_token& stop) {
    while (!stop.stop_requested()) {
      const std::string id = call + '-' + std::to_string(next++);
      const std::string key = "app/direct/" + id;
      const double began = monotonic();
      const bool stored = call == "push"     ? succeeded("push " + id, queue.push(id))
                          : call == "commit" ? succeeded("commit " + id, lock.commit(Txn().then(op::put(key, id))))
                                             : succeeded("put " + id, client.put(key, id));
      if (stored) emit("pushed", id);
      if (const double seconds = monotonic() - began; seconds > 0.5) emit("stalled", std::to_string(seconds));
    }
  };
  const std::jthread first(work);
  const std::jthread second(work);
  ready_until_input();
}

// Overwrites one key with values of this many bytes.
void uploader(const std::string& bytes) {
  const Client client = open_client();
  const std::string value(std::stoul(bytes), 'v');
  const std::jthread worker([&](const std::stop_token& stop) {
    for (; !stop.stop_requested(); std::this_thread::sleep_for(300ms)) {
      const double began = monotonic();
      if (succeeded("put large", client.put("app/large", value))) emit("uploaded", std::to_string(monotonic() - began));
    }
  });
  ready_until_input();
}

void sessions(const std::string& count) {
  std::vector<std::pair<Client, Session>> all;
  while (all.size() < std::stoul(count)) {
    const Client client = open_client();
    all.emplace_back(client, open_session(client));
  }
  ready_until_input();
  for (const auto& [client, session] : all) succeeded("put", client.put("app/alive", "", {.lease = session.lease()}));
  ready_until_input();
}

void holder(const std::string& name) {
  const Session session = open_session(open_client());
  {
    const Lock lock = Mutex{session, name}.lock().or_throw();
    ready_until_input();
  }
  ready_until_input();
}

void instance(const std::string& id) {
  Registry registry{open_client()};
  const auto self = registry.add({.service = "pay", .id = id, .address = id + ".test", .port = 80}).or_throw();
  self.wait_ready().or_throw();
  ready_until_input();
  succeeded("close", registry.close());
}

void caller(const std::string& /*unused*/) {
  const auto on_change = [](const std::shared_ptr<const InstanceList>& list) {
    std::string ids;
    for (const Instance& one : list->instances) ids += one.id + (one.expiry_protected ? "? " : " ");
    emit("list", ids);
  };
  const auto view =
      Discovery::open(open_client(), {.service = "pay", .on_change = on_change, .settle = 0ms}).or_throw();
  view.wait_ready().or_throw();
  ready_until_input();
}

void idle(const std::string& /*unused*/) {
  const Client client = open_client(true);
  (void)client.get("app/idle").or_throw();
  ready_until_input();
}

}  // namespace

int main(int argc, char** argv) {
  const std::map<std::string, void (*)(const std::string&)> roles{
      {"orders", orders},     {"writer", writer}, {"sessions", sessions}, {"holder", holder},
      {"instance", instance}, {"caller", caller}, {"idle", idle},         {"uploader", uploader}};
  roles.at(argc > 1 ? argv[1] : "")(argc > 2 ? argv[2] : "");
}
