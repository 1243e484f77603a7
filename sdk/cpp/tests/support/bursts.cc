#include "support/bursts.h"

#include <chrono>
#include <latch>
#include <optional>
#include <sstream>
#include <thread>
#include <utility>

#include "conclave/nonblocking.h"
#include "conclave/stm.h"

namespace conclave::testing {

namespace {

constexpr std::chrono::seconds kBurstTimeout{120};
constexpr std::chrono::milliseconds kSilence{50};
constexpr int kPermits = 50;
constexpr int kFewPermits = 3;
constexpr int kReadersPerWriter = 9;

CallOptions in_time() { return {.timeout = kBurstTimeout}; }

template <class T>
Completion<T> finishing(Crowd& crowd) {
  return [&crowd](Result<T> result) { crowd.finish(result ? Status() : fail(result.error())); };
}

template <class Held>
void release_and_finish(Crowd& crowd, Held& held) {
  if constexpr (std::is_same_v<Held, Leadership>) {
    nonblocking::resign(held, in_time(), finishing<void>(crowd));
  } else if constexpr (std::is_same_v<Held, Presence>) {
    nonblocking::leave(held, in_time(), finishing<void>(crowd));
  } else {
    nonblocking::unlock(held, in_time(), finishing<void>(crowd));
  }
}

template <class Held>
Completion<Held> releasing(Crowd& crowd) {
  return [&crowd](Result<Held> held) { held ? release_and_finish(crowd, *held) : crowd.finish(fail(held.error())); };
}

Completion<std::optional<Lock>> releasing_if_any(Crowd& crowd) {
  return [&crowd](Result<std::optional<Lock>> tried) {
    if (!tried) return crowd.finish(fail(tried.error()));
    std::optional<Lock>& lock = *tried;
    lock ? release_and_finish(crowd, *lock) : crowd.finish({});
  };
}

using StartCall = std::function<void(Crowd&, int caller, const std::string& name)>;

void start_all(Crowd& crowd, const std::string& name, const StartCall& start) {
  for (int caller = 0; caller < crowd.size(); ++caller) start(crowd, caller, name);
}

Burst all_at_once(std::string_view burst, std::vector<StartCall> phases) {
  return {burst, [phases = std::move(phases)](Crowd& crowd, const std::string& name) {
            for (const StartCall& phase : phases) {
              start_all(crowd, name, phase);
              crowd.await(crowd.size());
            }
          }};
}

StartCall acquire_one_of(int limit) {
  return [limit](Crowd& crowd, int caller, const std::string& name) {
    nonblocking::acquire(Semaphore(crowd.session(caller), name, limit), in_time(), releasing<Lock>(crowd));
  };
}

void try_permit(Crowd& crowd, int caller, const std::string& name) {
  nonblocking::try_acquire(Semaphore(crowd.session(caller), name, kPermits), in_time(), releasing_if_any(crowd));
}

void hold_all_permits(Crowd& crowd, const std::string& name) {
  std::vector<Result<Lock>> permits;
  permits.reserve(static_cast<std::size_t>(crowd.size()));
  for (int caller = 0; caller < crowd.size(); ++caller) {
    Result<Lock>& permit = permits.emplace_back(fail(Code::kUnknown, "pending"));
    nonblocking::acquire(Semaphore(crowd.session(caller), name, crowd.size()), in_time(),
                         [&crowd, &permit](Result<Lock> acquired) {
                           permit = std::move(acquired);
                           crowd.finish({});
                         });
  }
  crowd.await(crowd.size());
  for (Result<Lock>& permit : permits) permit ? release_and_finish(crowd, *permit) : crowd.finish(fail(permit.error()));
  crowd.await(crowd.size());
}

void lock_mutex(Crowd& crowd, int caller, const std::string& name) {
  nonblocking::lock(Mutex(crowd.session(caller), name), in_time(), releasing<Lock>(crowd));
}

void try_mutex(Crowd& crowd, int caller, const std::string& name) {
  nonblocking::try_lock(Mutex(crowd.session(caller), name), in_time(), releasing_if_any(crowd));
}

void lock_two_names(Crowd& crowd, int caller, const std::string& name) {
  const MultiMutex mutex(crowd.session(caller), {name + "/a", name + "/b"});
  nonblocking::lock(mutex, in_time(), releasing<MultiLock>(crowd));
}

StartCall read_or_write(int readers_per_writer) {
  return [readers_per_writer](Crowd& crowd, int caller, const std::string& name) {
    const SharedMutex mutex(crowd.session(caller), name);
    if (caller % (readers_per_writer + 1) == 0) return nonblocking::lock(mutex, in_time(), releasing<Lock>(crowd));
    nonblocking::lock_shared(mutex, in_time(), releasing<Lock>(crowd));
  };
}

void campaign_once(Crowd& crowd, int caller, const std::string& name) {
  nonblocking::campaign(Election(crowd.session(caller), name), "me", in_time(), releasing<Leadership>(crowd));
}

void add_one(Crowd& crowd, int caller, const std::string& name) {
  nonblocking::add(Counter(crowd.client(caller), name), 1, in_time(), finishing<std::int64_t>(crowd));
}

void push_one(Crowd& crowd, int caller, const std::string& name) {
  nonblocking::push(Queue(crowd.client(caller), name), "item", in_time(), finishing<void>(crowd));
}

void push_one_with_priority(Crowd& crowd, int caller, const std::string& name) {
  nonblocking::push(PriorityQueue(crowd.client(caller), name), "item", 1, in_time(), finishing<void>(crowd));
}

template <class AnyQueue>
void pop_one(Crowd& crowd, int caller, const std::string& name) {
  nonblocking::pop(AnyQueue(crowd.client(caller), name), in_time(), finishing<std::string>(crowd));
}

void try_pop_one(Crowd& crowd, int caller, const std::string& name) {
  nonblocking::try_pop(Queue(crowd.client(caller), name), in_time(), finishing<std::optional<std::string>>(crowd));
}

// Each item is pushed when the previous one has been taken.
void feed_idle_consumers(Crowd& crowd, const std::string& name) {
  start_all(crowd, name, pop_one<Queue>);
  crowd.await_silence();
  for (int item = 0; item < crowd.size(); ++item) {
    push_one(crowd, 0, name);
    crowd.await(2);
  }
}

void release_waiters(Crowd& crowd, const std::string& name) {
  const Barrier barrier(crowd.client(0), name);
  barrier.hold().or_throw();
  for (int caller = 0; caller < crowd.size(); ++caller)
    nonblocking::wait(Barrier(crowd.client(caller), name), in_time(), finishing<void>(crowd));
  crowd.await_silence();
  barrier.release(in_time()).or_throw();
  crowd.await(crowd.size());
}

void enter_and_leave(Crowd& crowd, int caller, const std::string& name) {
  nonblocking::enter(DoubleBarrier(crowd.session(caller), name, crowd.size()), in_time(), releasing<Presence>(crowd));
}

Status increment_key(const Client& client, const std::string& name) {
  const auto increment = [](const std::optional<KeyValue>& now) -> Result<std::string> {
    return std::to_string(now ? std::stoi(now->value) + 1 : 1);
  };
  const auto updated = client.update(name, increment, {.call = in_time()});
  return updated ? Status() : fail(updated.error());
}

Status increment_atomically(const Client& client, const std::string& name) {
  const auto increment = [&name](Stm& stm) -> Status {
    const auto value = stm.get(name);
    if (!value) return fail(value.error());
    stm.put(name, std::to_string(std::stoi(value->value_or("0")) + 1));
    return {};
  };
  const auto updated = atomically(client, increment, {.call = in_time()});
  return updated ? Status() : fail(updated.error());
}

Burst in_threads(std::string_view burst, Status (*call)(const Client&, const std::string&)) {
  const auto run = [call](Crowd& crowd, const std::string& name) {
    std::latch started(1);
    std::vector<std::jthread> threads;
    threads.reserve(static_cast<std::size_t>(crowd.size()));
    for (int caller = 0; caller < crowd.size(); ++caller) {
      threads.emplace_back([&, caller] {
        started.wait();
        crowd.finish(call(crowd.client(caller), name));
      });
    }
    started.count_down();
    crowd.await(crowd.size());
  };
  return {burst, run, true};
}

}  // namespace

Crowd::Crowd(const ClientOptions& options, int clients, int callers) : size_(callers) {
  for (int i = 0; i < clients; ++i) {
    clients_.push_back(Client::open(options).or_throw());
    sessions_.push_back(Session::open(clients_.back(), {.ttl = kBurstTimeout}).or_throw());
  }
}

std::int64_t Crowd::requests() const {
  std::int64_t sum = 0;
  for (const Client& client : clients_) {
    std::istringstream metrics(client.metrics());
    for (std::string line; std::getline(metrics, line);) {
      if (line.starts_with("conclave_client_attempts_total{method=\"kv/"))
        sum += std::stoll(line.substr(line.rfind(' ')));
    }
  }
  return sum;
}

void Crowd::await_silence() const {
  for (std::int64_t before = -1, now = requests(); now != before; before = std::exchange(now, requests()))
    std::this_thread::sleep_for(kSilence);
}

void Crowd::finish(const Status& status) {
  const std::lock_guard lock(mutex_);
  if (!status) errors_.push_back(status.error());
  if (++finished_ == 0) changed_.notify_all();
}

void Crowd::await(int calls) {
  std::unique_lock lock(mutex_);
  finished_ -= calls;
  changed_.wait(lock, [this] { return finished_ >= 0; });
}

std::vector<Error> Crowd::errors() {
  const std::lock_guard lock(mutex_);
  return errors_;
}

const std::vector<Burst>& bursts() {
  static const std::vector<Burst> all{
      all_at_once("mutex", {lock_mutex}),
      all_at_once("try_lock", {try_mutex}),
      all_at_once("multi_mutex", {lock_two_names}),
      all_at_once("election", {campaign_once}),
      all_at_once("writers", {read_or_write(0)}),
      all_at_once("readers", {read_or_write(kReadersPerWriter)}),
      all_at_once("semaphore_3", {acquire_one_of(kFewPermits)}),
      all_at_once("semaphore_50", {acquire_one_of(kPermits)}),
      {"all_permits", hold_all_permits},
      all_at_once("try_acquire", {try_permit}),
      all_at_once("counter", {add_one}),
      {"idle_pop", feed_idle_consumers},
      all_at_once("queue", {push_one, pop_one<Queue>}),
      all_at_once("try_pop", {push_one, try_pop_one}),
      all_at_once("priority_queue", {push_one_with_priority, pop_one<PriorityQueue>}),
      {"barrier", release_waiters},
      all_at_once("double_barrier", {enter_and_leave}),
      in_threads("update", increment_key),
      in_threads("atomically", increment_atomically),
  };
  return all;
}

}  // namespace conclave::testing
