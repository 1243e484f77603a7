// What the SDK's types do not let one write by mistake. Each line marked `refused` must not compile, all others must
// (refused_test.py).
#include <conclave/conclave.h>

#include <atomic>
#include <mutex>

using namespace std::chrono_literals;

void ignores_failure(conclave::Mutex& mutex) {
  const std::lock_guard<conclave::Mutex> guard(mutex);  // refused
}
void drops_a_status(const conclave::Registration& self) {
  self.wait_ready();  // refused
}
void unlocks_at_once(const conclave::Mutex& mutex) {
  mutex.lock();  // refused
}
void deregisters_at_once(conclave::Registry& registry) {
  registry.add({.service = "orders", .address = "10.0.0.7", .port = 8080}).or_throw();  // refused
}
void locks_under_a_session_that_ends(const conclave::Client& client) {
  const conclave::Mutex mutex{conclave::Session::open(client).or_throw(), "x"};  // refused
}
void wants_a_ttl_in_milliseconds(const conclave::Client& client) {
  const conclave::Registry registry{client, {.ttl = 1500ms}};  // refused
}
void gives_the_text_as_the_prefix(const conclave::Client& client, conclave::RangeOptions range, char* text) {
  (void)client.range({.prefix = "keys/"});                   // refused
  (void)client.del("", {.prefix = "keys/"});                 // refused
  (void)conclave::Watch::open(client, {.prefix = "keys/"});  // refused
  (void)conclave::Compare{.prefix = "keys/"};                // refused
  conclave::compare::version("").prefix = "keys/";           // refused
  range.prefix = text;                                       // refused
}

bool uses_the_prefix_as_a_bool(conclave::RangeOptions range, int number, const std::atomic<bool>& flag) {
  const conclave::WatchOptions watch{.key = "keys/", .prefix = true};
  range.prefix = number;
  range.prefix = flag;
  range.prefix = {};
  range.prefix |= true;
  bool& bound = range.prefix;
  bool* const target = &range.prefix;
  const bool* const source = &watch.prefix;
  *target = *source;
  return !watch.prefix || range.prefix == watch.prefix || range.prefix == true || bound;
}

bool lists_locks(const conclave::Client& client) { return conclave::list_locks(client, "locks/").has_value(); }

conclave::Status all_of_it_as_it_is_meant(const conclave::Client& client) {
  const conclave::Session session = conclave::Session::open(client, {.ttl = 15s}).or_throw();
  const conclave::Mutex mutex{session, "x"};
  auto lock = mutex.lock();
  if (!lock) return conclave::fail(lock.error());
  conclave::Registry registry{client, {.ttl = 1min}};
  const auto self = registry.add({.service = "orders", .address = "10.0.0.7", .port = 8080}).or_throw();
  (void)self.wait_ready();
  return lock->unlock();
}
