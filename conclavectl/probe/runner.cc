#include "probe/runner.h"

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <netdb.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <map>
#include <thread>
#include <utility>
#include <vector>

#include "probe/authorities.h"
#include "probe/event_loop.h"
#include "probe/exchange.h"
#include "probe/system_authorities.h"
#include "serve/mutex_lock.h"

namespace probe {
namespace {

constexpr int kResolverThreads = 16;
constexpr std::size_t kAddressesMax = 32;
constexpr int kRedirectsMax = 5;
// The thread reads the clock this often while probes are in flight. A gap of two ticks is a stall.
constexpr std::chrono::milliseconds kTick{50};
constexpr std::chrono::milliseconds kTimeoutMax = std::chrono::days(7);  // libcurl stores milliseconds in an int

Outcome failure(Outcome::Kind kind, std::string reason) {
  return {kind, conclave::Health::critical(std::move(reason))};
}

// Without a free descriptor, getaddrinfo() may report that the name does not exist.
bool proves_absence(int error) {
  const int descriptor = ::eventfd(0, EFD_CLOEXEC);
  if (descriptor >= 0) ::close(descriptor);
  return descriptor >= 0 && (error == EAI_NONAME || error == EAI_NODATA);
}

// Threads started in its scope leave all signals to the program's own threads.
class SignalsBlocked {
 public:
  SignalsBlocked() {
    sigset_t all;
    ::sigfillset(&all);
    ::pthread_sigmask(SIG_SETMASK, &all, &previous_);
  }
  ~SignalsBlocked() { ::pthread_sigmask(SIG_SETMASK, &previous_, nullptr); }

 private:
  sigset_t previous_{};
};

}  // namespace

class Runner::Impl {
 public:
  Impl(std::optional<Networks> allowed, serve::Resolver::Lookup lookup, const std::string& ca_file)
      : allowed_(std::move(allowed)), authorities_(ca_file), resolver_(kResolverThreads, std::move(lookup)) {
    const SignalsBlocked blocked;
    thread_ = std::jthread([this](const std::stop_token& stop) { run(stop); });
  }

  void post(std::function<void()> task) {
    const serve::MutexLock lock(mutex_);
    if (tasks_.empty()) loop_.wake();
    tasks_.push_back(std::move(task));
  }

  void begin(const std::string& host, Target target, std::function<void(Outcome)> done,
             std::vector<std::string> last_known) {
    if (const auto valid = validate(target); !valid) return done(failure(Kind::kProbed, valid.error().message));
    target.timeout = std::min(target.timeout, kTimeoutMax);
    const Key key{now() + target.timeout, ++started_};
    Probe& probe = probes_[key] = {key, host, std::move(target), std::move(done), std::move(last_known), stalled_};
    if (is_ip_address(host)) return connect(probe, {host});
    if (is_local_host(host)) return connect(probe, {"127.0.0.1", "::1"});  // RFC 6761
    const auto deliver = [this, key, host](const serve::Resolver::Result& result) {
      post([this, key, host, result] { resolved(key, host, result); });
    };
    if (!resolver_.resolve(host, deliver)) return use_last_known(probe);
    probe.queued = lookups_.try_emplace(host, lookups_.size() >= kResolverThreads).first->second;
  }

 private:
  using Kind = Outcome::Kind;
  using Key = std::pair<Clock::time_point, std::uint64_t>;  // the deadline and a serial number

  struct Probe {
    Key key;
    std::string host;
    Target target;  // after a redirect, with its URL
    std::function<void(Outcome)> done;
    std::vector<std::string> addresses;  // the last known ones, until the lookup returns
    Clock::duration stalled_before{};
    bool queued = false;  // its lookup had to wait for a thread
    Clock::duration queue_time{};
    bool resolved = false;
    bool lookup_failed = false;
    int redirects = 0;
    std::unique_ptr<Exchange> exchange = nullptr;
  };

  void run(const std::stop_token& stop) {
    const std::stop_callback wake(stop, [this] { loop_.wake(); });
    while (!stop.stop_requested()) {
      const auto until =
          probes_.empty() ? now() + std::chrono::hours(1) : std::min(now() + kTick, probes_.begin()->first.first);
      for (const auto& [transfer, code] : loop_.poll(until)) {
        void* owner = nullptr;
        curl_easy_getinfo(transfer, CURLINFO_PRIVATE, &owner);
        follow_or_finish(*static_cast<Probe*>(owner), code);
      }
      while (!probes_.empty() && probes_.begin()->first.first <= now()) time_out(probes_.begin()->second);
      for (const auto& task : take_tasks()) task();
    }
    for (const auto& [key, probe] : probes_)
      if (probe.exchange) loop_.remove(probe.exchange->handle());
  }

  std::vector<std::function<void()>> take_tasks() {
    const serve::MutexLock lock(mutex_);
    return std::exchange(tasks_, {});
  }

  // Reads the clock and accounts for stalls.
  Clock::time_point now() {
    const auto previous = std::exchange(last_reading_, Clock::now());
    if (last_reading_ - previous > 2 * kTick) stalled_ += last_reading_ - previous;
    return last_reading_;
  }

  void resolved(const Key& key, const std::string& host, const serve::Resolver::Result& result) {
    lookups_.erase(host);
    const auto found = probes_.find(key);
    if (found == probes_.end()) return;
    Probe& probe = found->second;
    if (probe.queued) probe.queue_time = now() - (key.first - probe.target.timeout);
    probe.resolved = !result.addresses.empty();
    probe.lookup_failed = !probe.resolved;
    if (probe.resolved) return connect(probe, result.addresses);
    if (!proves_absence(result.error)) return use_last_known(probe);
    finish(probe, failure(Kind::kNoAddress, curl_easy_strerror(CURLE_COULDNT_RESOLVE_HOST)));
  }

  // Under a new key, so the probe has its whole timeout, and a late result of the lookup does not find it.
  void use_last_known(Probe& probe) {
    probe.lookup_failed = true;
    if (probe.addresses.empty())
      return finish(probe, failure(Kind::kInconclusive, "the resolver failed, and no earlier address is known"));
    auto entry = probes_.extract(probe.key);
    probe.key = entry.key() = {now() + probe.target.timeout, ++started_};
    probes_.insert(std::move(entry));
    probe.stalled_before = stalled_;
    probe.queue_time = {};
    connect(probe, probe.addresses);
  }

  void follow_or_finish(Probe& probe, CURLcode code) {
    Outcome outcome = probe.exchange->outcome(code, delayed(probe));
    const std::string location = probe.target.follow_redirects ? probe.exchange->location() : "";
    if (location.empty()) return finish(probe, std::move(outcome));
    auto next = redirect(probe.target, location, probe.host, probe.addresses);
    if (!next || probe.redirects++ == kRedirectsMax) {
      outcome.health.reason +=
          next ? " after too many redirects" : " with a Location that is not a URL of the instance";
      return finish(probe, std::move(outcome));
    }
    loop_.remove(probe.exchange->handle());
    probe.exchange = nullptr;
    probe.target = std::move(*next);
    connect(probe, probe.addresses);
  }

  void connect(Probe& probe, std::vector<std::string> candidates) {
    std::vector<IpAddress> addresses;
    probe.addresses.clear();
    for (std::string& candidate : candidates) {
      const auto address = parse_ip(candidate);
      if (!address || addresses.size() == kAddressesMax || (allowed_ && !allowed_->allows(candidate))) continue;
      addresses.push_back(*address);
      probe.addresses.push_back(std::move(candidate));
    }
    if (addresses.empty())
      return finish(probe, failure(Kind::kNoAddress, "the host has no address in --check-networks"));
    auto exchange = std::make_unique<Exchange>(probe.target, addresses, authorities_.bundle());
    CURL* const transfer = exchange->handle();
    if (transfer == nullptr || !loop_.add(transfer))
      return finish(probe, failure(Kind::kInconclusive, "libcurl lacks memory or support for the protocol"));
    curl_easy_setopt(transfer, CURLOPT_PRIVATE, &probe);
    // libcurl caches the parsed CA bundle only if it has no CA directory. Parsing takes tens of milliseconds, which a
    // runner for whole networks cannot spend on every probe.
    if (allowed_ && has_bundle_) curl_easy_setopt(transfer, CURLOPT_CAPATH, nullptr);
    probe.exchange = std::move(exchange);
  }

  void time_out(Probe& probe) {
    if (!probe.exchange) return use_last_known(probe);
    finish(probe, probe.exchange->outcome(CURLE_OPERATION_TIMEDOUT, delayed(probe)));
  }

  bool delayed(const Probe& probe) {
    now();
    return stalled_ - probe.stalled_before + probe.queue_time > probe.target.timeout / 4;
  }

  void finish(Probe& probe, Outcome outcome) {
    if (probe.exchange) loop_.remove(probe.exchange->handle());
    if (probe.redirects != 0) outcome.contact = Outcome::Contact::kResponse;
    if (probe.resolved) outcome.addresses = std::move(probe.addresses);
    outcome.lookup_failed = probe.lookup_failed;
    const auto done = std::move(probe.done);
    probes_.erase(probes_.find(probe.key));
    done(std::move(outcome));
  }

  const std::optional<Networks> allowed_;
  const Authorities authorities_;
  EventLoop loop_;
  const bool has_bundle_ = system_bundle() != nullptr;
  absl::Mutex mutex_;
  std::vector<std::function<void()>> tasks_ ABSL_GUARDED_BY(mutex_);

  // Used only on the thread.
  std::map<Key, Probe> probes_;
  std::map<std::string, bool> lookups_;  // the names in the resolver, and whether each had to wait for a thread
  std::uint64_t started_ = 0;
  Clock::time_point last_reading_ = Clock::now();
  Clock::duration stalled_{};
  serve::Resolver resolver_;

  std::jthread thread_;
};

Runner::Runner(std::optional<Networks> allowed, serve::Resolver::Lookup lookup, const std::string& ca_file)
    : impl_(std::make_unique<Impl>(std::move(allowed), std::move(lookup), ca_file)) {}

Runner::~Runner() = default;

void Runner::start(const std::string& host, const Target& target, std::function<void(Outcome)> done,
                   std::vector<std::string> last_known) {
  impl_->post(
      [impl = impl_.get(), host, target = target, done = std::move(done), known = std::move(last_known)]() mutable {
        impl->begin(host, std::move(target), std::move(done), std::move(known));
      });
}

}  // namespace probe
