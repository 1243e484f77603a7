#include "http/host.h"

#include <arpa/inet.h>
#include <netdb.h>

#include <array>
#include <atomic>
#include <map>
#include <system_error>
#include <utility>

#include "runtime/classic_locale.h"
#include "runtime/fork.h"
#include "runtime/thread.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::chrono::milliseconds kLookupDue{250};  // leaves time to connect within the timeout of a probe
constexpr int kLookupsMax = 128;

struct HostTable {
  const Birthplace birthplace{};
  std::atomic<int> lookups{0};
  AnnotatedMutex mutex;
  std::map<std::string, std::weak_ptr<Host>> hosts CONCLAVE_GUARDED_BY(mutex);
};

// Never destroyed, because lookups may outlive main(). A forked child has none of their threads and gets a new table.
HostTable& host_table() {
  static std::atomic<HostTable*> table{nullptr};
  while (true) {
    HostTable* known = table;
    if (known != nullptr && !known->birthplace.left()) return *known;
    auto fresh = std::make_unique<HostTable>();
    if (table.compare_exchange_strong(known, fresh.get())) return *fresh.release();
  }
}

bool is_ip_address(const std::string& host) {
  in6_addr ignored{};
  return ::inet_pton(AF_INET, host.c_str(), &ignored) == 1 || ::inet_pton(AF_INET6, host.c_str(), &ignored) == 1;
}

Host::Addresses look_up_host(const std::string& name) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int error = ::getaddrinfo(name.c_str(), nullptr, &hints, &found); error != 0) {
    const ClassicLocale classic;
    return fail(Code::kUnavailable, ::gai_strerror(error));
  }
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owner(found, ::freeaddrinfo);
  std::vector<std::string> addresses;
  for (const addrinfo* info = found; info != nullptr; info = info->ai_next) {
    std::array<char, NI_MAXHOST> text{};
    if (::getnameinfo(info->ai_addr, info->ai_addrlen, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST) == 0)
      addresses.emplace_back(text.data());
  }
  if (addresses.empty()) return fail(Code::kUnavailable, "the name has no address");
  return addresses;
}

std::string lookup_failure(const std::string& name, const std::string& cause) {
  return "the DNS lookup of " + name + " failed: " + cause;
}

}  // namespace

std::shared_ptr<Host> Host::named(const std::string& name) {
  HostTable& table = host_table();
  const MutexGuard lock(table.mutex);
  std::erase_if(table.hosts, [](const auto& entry) { return entry.second.expired(); });
  auto host = table.hosts[name].lock();
  if (!host) table.hosts[name] = host = std::make_shared<Host>(name);
  return host;
}

Host::Host(std::string name) : name_(std::move(name)), numeric_(is_ip_address(name_)) {}

void Host::resolve(std::weak_ptr<void> owner, Resolved done) {
  if (numeric_) return done(std::vector{name_});
  {
    const MutexGuard lock(mutex_);
    std::erase_if(waiters_, [](const Waiter& waiter) { return waiter.owner.expired(); });
    waiters_.push_back({std::move(owner), std::move(done)});
    if (!due_) start_lookup();
  }
  deliver();
}

void Host::start_lookup() {
  std::atomic<int>& lookups = host_table().lookups;
  try {
    if (++lookups <= kLookupsMax) {
      if (!known_.empty())
        start_thread("conclave-dns", [self = shared_from_this()] { self->wait_until_due(); }).detach();
      start_thread("conclave-dns", [self = shared_from_this()] { self->run_lookup(); }).detach();
      due_ = Clock::now() + kLookupDue;
      return;
    }
    failure_ = lookup_failure(name_, "too many lookups are in flight");
  } catch (const std::system_error& error) {
    failure_ = lookup_failure(name_, error.what());
  }
  --lookups;
}

void Host::run_lookup() {
  Addresses found = look_up_host(name_);
  --host_table().lookups;
  {
    const MutexGuard lock(mutex_);
    due_.reset();
    failure_ = found ? "" : lookup_failure(name_, found.error().message);
    if (found) known_ = std::move(*found);
  }
  finished_.notify_all();
  deliver();
}

void Host::wait_until_due() {
  {
    const MutexGuard lock(mutex_);
    const auto due = due_;
    while (due && due_ == due && !overdue()) finished_.wait_until(mutex_, *due);
  }
  deliver();
}

void Host::deliver() {
  std::vector<Waiter> waiters;
  Addresses result;
  {
    const MutexGuard lock(mutex_);
    if (due_ && (known_.empty() || !overdue())) return;
    waiters.swap(waiters_);
    result = known_.empty() ? Addresses(fail(Code::kUnavailable, failure_)) : Addresses(known_);
  }
  for (const Waiter& waiter : waiters) waiter.done(result);
}

std::string Host::problem() const {
  const MutexGuard lock(mutex_);
  std::string text = overdue() ? "the DNS lookup of " + name_ + " is not responding" : failure_;
  if (!text.empty() && !known_.empty()) text += "; using the last known address";
  return text;
}

}  // namespace conclave::inline v1::internal
