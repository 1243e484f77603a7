#include "serve/resolver.h"

#include <absl/synchronization/mutex.h>
#include <netdb.h>

#include <algorithm>
#include <array>
#include <deque>
#include <map>
#include <system_error>
#include <thread>
#include <utility>

#include "serve/mutex_lock.h"

namespace serve {
namespace {

Resolver::Result system_lookup(const std::string& host) {
  if (host.find('\0') != std::string::npos) return {.error = EAI_NONAME};
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_CANONNAME;
  addrinfo* list = nullptr;
  if (const int error = ::getaddrinfo(host.c_str(), nullptr, &hints, &list)) return {.error = error};
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> owner(list, ::freeaddrinfo);
  Resolver::Result result{.canonical_name = list->ai_canonname != nullptr ? list->ai_canonname : host};
  for (const addrinfo* entry = list; entry != nullptr; entry = entry->ai_next) {
    std::array<char, NI_MAXHOST> text{};
    if (::getnameinfo(entry->ai_addr, entry->ai_addrlen, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST) == 0 &&
        std::ranges::count(result.addresses, text.data()) == 0)
      result.addresses.emplace_back(text.data());
  }
  if (result.addresses.empty()) result.error = EAI_NONAME;
  return result;
}

}  // namespace

struct Resolver::State {
  State(int limit, Lookup function) : threads_max(limit), lookup(function ? std::move(function) : system_lookup) {}

  bool has_work() const ABSL_SHARED_LOCKS_REQUIRED(mutex) { return stopped || !queue.empty(); }
  bool no_callback_runs() const ABSL_SHARED_LOCKS_REQUIRED(mutex) { return threads_in_callbacks == 0; }

  void run() {
    lock(mutex);
    while (mutex.AwaitWithTimeout(absl::Condition(this, &State::has_work), absl::Seconds(30)) && !stopped) {
      const std::string host = std::move(queue.front());
      queue.pop_front();
      unlock(mutex);
      const Result result = lookup(host);
      lock(mutex);
      if (!stopped) deliver(host, result);
    }
    --threads;
    unlock(mutex);
  }

  void deliver(const std::string& host, const Result& result) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex) {
    std::vector<Callback> ready = std::move(callbacks.extract(host).mapped());
    pending -= ready.size();
    ++threads_in_callbacks;
    unlock(mutex);
    for (const Callback& done : ready) done(result);
    ready.clear();
    lock(mutex);
    --threads_in_callbacks;
  }

  const std::size_t threads_max;
  const Lookup lookup;
  absl::Mutex mutex;
  std::map<std::string, std::vector<Callback>> callbacks ABSL_GUARDED_BY(mutex);  // of queued and running lookups
  std::deque<std::string> queue ABSL_GUARDED_BY(mutex);
  std::size_t pending ABSL_GUARDED_BY(mutex) = 0;
  std::size_t threads ABSL_GUARDED_BY(mutex) = 0;
  std::size_t threads_in_callbacks ABSL_GUARDED_BY(mutex) = 0;
  bool stopped ABSL_GUARDED_BY(mutex) = false;
};

Resolver::Resolver(int threads_max, Lookup lookup) : state_(std::make_shared<State>(threads_max, std::move(lookup))) {}

Resolver::~Resolver() {
  std::map<std::string, std::vector<Callback>> dropped;  // destroyed without the lock
  State& state = *state_;
  const MutexLock lock(state.mutex);
  state.stopped = true;
  dropped.swap(state.callbacks);
  state.mutex.Await(absl::Condition(&state, &State::no_callback_runs));
}

bool Resolver::resolve(std::string host, Callback done) {
  State& state = *state_;
  const MutexLock lock(state.mutex);
  if (state.stopped || state.pending >= kMaxPending) return false;
  if (!state.callbacks.contains(host)) {
    if (state.threads <= state.callbacks.size() && state.threads < state.threads_max) {
      try {
        std::thread(&State::run, state_).detach();
        ++state.threads;
      } catch (const std::system_error&) {
        if (state.threads == 0) return false;
      }
    }
    state.queue.push_back(host);
  }
  state.callbacks[std::move(host)].push_back(std::move(done));
  ++state.pending;
  return true;
}

}  // namespace serve
