#include "clients/monitor.h"

#include <algorithm>
#include <array>
#include <numeric>

#include "base/log.h"

namespace clients {
namespace {

constexpr std::chrono::seconds kRatePeriod{5};
constexpr std::chrono::minutes kWritePeriod{30};
constexpr std::chrono::milliseconds kListLifetime{100};
constexpr std::chrono::minutes kWarningInterval{1};

bool is_near_limit(int64_t used, int64_t limit) { return used >= limit - limit / 5; }

// One reading of an account.
struct Load {
  std::shared_ptr<const Account> account;
  int64_t address_connections = 0;  // zero for a user without any
  int64_t connections = 0;
  int64_t streams = 0;
  int64_t keepalive_streams = 0;
  int64_t watches = 0;
  int64_t calls_per_second = 0;
  int64_t bytes_per_second = 0;
  int64_t written_bytes = 0;
};
using Figure = int64_t Load::*;
constexpr std::array<Figure, 7> kFigures = {&Load::connections,  &Load::streams,          &Load::keepalive_streams,
                                            &Load::watches,      &Load::calls_per_second, &Load::bytes_per_second,
                                            &Load::written_bytes};

// Of the clients that hold something, or were recently active.
std::vector<Load> read_loads(const Ledger& ledger, std::chrono::nanoseconds rate_time) {
  const int64_t millis = std::max<int64_t>(rate_time / std::chrono::milliseconds(1), 1000);
  const auto per_second = [millis](const RecentSum& sum) { return (sum.value() * 1000 + millis - 1) / millis; };
  std::vector<Load> loads;
  for (const auto& account : ledger.accounts()) {
    Load load{.account = account,
              .connections = account->connections,
              .streams = account->streams[kOrdinaryStream],
              .keepalive_streams = account->streams[kKeepaliveStream],
              .watches = account->watches,
              .calls_per_second = per_second(account->calls),
              .bytes_per_second = per_second(account->bytes),
              .written_bytes = account->written_bytes.value()};
    if (load.connections > 0)
      load.address_connections = (account->anonymous != nullptr ? account->anonymous : account)->address_connections;
    if (std::ranges::any_of(kFigures, [&](Figure figure) { return load.*figure > 0; }))
      loads.push_back(std::move(load));
  }
  return loads;
}

// The indexes of the `count` largest loads, largest first. Among the users of one address, connections break the tie.
std::vector<size_t> largest(const std::vector<Load>& loads, Figure figure, size_t count) {
  std::vector<size_t> order(loads.size());
  std::iota(order.begin(), order.end(), 0);
  const auto end = order.begin() + static_cast<ptrdiff_t>(std::min(count, order.size()));
  std::partial_sort(order.begin(), end, order.end(), [&](size_t a, size_t b) {
    return std::pair(loads[a].*figure, loads[a].connections) > std::pair(loads[b].*figure, loads[b].connections);
  });
  order.erase(end, order.end());
  std::erase_if(order, [&](size_t index) { return loads[index].*figure <= 0; });
  return order;
}

// While a rule applies, the client with the largest figure gets a warning of the form "BEFORE figure AFTER".
struct Rule {
  const char* kind;
  bool applies;
  Figure figure;
  std::string before;
  std::string after;
  KeySample Account::*key = nullptr;
};

std::vector<Rule> warning_rules(const Ledger& ledger, const std::vector<Load>& loads, int64_t used_bytes,
                                int64_t quota_bytes) {
  const auto of_pool = [](const char* kind, const Pool& pool, Figure figure, KeySample Account::*key) {
    const bool applies = is_near_limit(pool.used(), pool.limit());
    return Rule{kind, applies, figure, "holds", "of the member's " + std::to_string(pool.limit()) + " " + kind, key};
  };
  const auto reaches = [&](Figure figure, int64_t threshold) {
    return std::ranges::any_of(loads, [&](const Load& load) { return load.*figure >= threshold; });
  };
  return {
      of_pool("connections", ledger.connections(), &Load::address_connections, nullptr),
      of_pool("streams", ledger.streams(kOrdinaryStream), &Load::streams, &Account::watch_key),
      of_pool("keepalive streams", ledger.streams(kKeepaliveStream), &Load::keepalive_streams, nullptr),
      {"watches", reaches(&Load::watches, kWarningWatches), &Load::watches, "holds", "watches", &Account::watch_key},
      {"calls", reaches(&Load::calls_per_second, kWarningCallsPerSecond), &Load::calls_per_second, "makes",
       "calls per second", &Account::call_key},
      {"quota", is_near_limit(used_bytes, quota_bytes) && reaches(&Load::written_bytes, quota_bytes / 100),
       &Load::written_bytes, "sent",
       "bytes of writes within the last hour, more than any other client, and the database is near its quota",
       &Account::write_key}};
}

void fill_load(const Load& load, conclavepb::ClientLoad& out) {
  out.set_user(load.account->user);
  out.set_address(load.account->address);
  out.set_connections(load.connections);
  out.set_streams(load.streams + load.keepalive_streams);
  out.set_watches(load.watches);
  out.set_calls_per_second(load.calls_per_second);
  out.set_bytes_per_second(load.bytes_per_second);
  out.set_written_bytes(load.written_bytes);
  out.set_call_key(load.account->call_key.key());
  out.set_watch_key(load.account->watch_key.key());
  out.set_write_key(load.account->write_key.key());
}

conclavepb::ClientListResponse list_of(const std::vector<Load>& loads, const std::vector<Rule>& rules) {
  conclavepb::ClientListResponse list;
  std::map<size_t, conclavepb::ClientLoad*> listed;
  const auto entry = [&](size_t index) {
    const auto [at, is_new] = listed.try_emplace(index);
    if (is_new) fill_load(loads[index], *(at->second = list.add_clients()));
    return at->second;
  };
  for (const Figure figure : kFigures) {
    for (const size_t index : largest(loads, figure, kListedPerFigure)) entry(index);
  }
  for (const Rule& rule : rules) {
    for (const size_t index : largest(loads, rule.figure, rule.applies ? 1 : 0)) {
      const Load& load = loads[index];
      auto& warning = *entry(index)->add_warnings();
      warning.set_kind(rule.kind);
      warning.set_text(rule.before + " " + std::to_string(load.*rule.figure) + " " + rule.after);
      if (rule.key != nullptr) warning.set_key((*load.account.*rule.key).key());
    }
  }
  return list;
}

}  // namespace

Monitor::Monitor(const Ledger& ledger, Clock& clock, int64_t quota_bytes, std::function<int64_t()> used_bytes)
    : ledger_(ledger),
      clock_(clock),
      quota_bytes_(quota_bytes),
      used_bytes_(std::move(used_bytes)),
      previous_period_start_(clock.monotonic()),
      period_start_(previous_period_start_),
      write_period_start_(previous_period_start_) {}

conclavepb::ClientListResponse Monitor::list() {
  const MutexLock lock(mutex_);
  refresh(clock_.monotonic());
  return list_;
}

void Monitor::refresh(Time now) {
  if (now < fresh_until_) return;
  fresh_until_ = now + kListLifetime;
  const std::vector<Load> loads = read_loads(ledger_, now - previous_period_start_);
  list_ = list_of(loads, warning_rules(ledger_, loads, used_bytes_(), quota_bytes_));
}

void Monitor::step() {
  const MutexLock lock(mutex_);
  const Time now = clock_.monotonic();
  if (now >= period_start_ + kRatePeriod) {
    previous_period_start_ = std::exchange(period_start_, now);
    const bool rolls_writes = now >= write_period_start_ + kWritePeriod;
    if (rolls_writes) write_period_start_ = now;
    for (const auto& account : ledger_.accounts()) {
      account->calls.roll();
      account->bytes.roll();
      if (rolls_writes) account->written_bytes.roll();
    }
  }
  refresh(now);
  for (const conclavepb::ClientLoad& client : list_.clients()) {
    for (const conclavepb::ClientWarning& warning : client.warnings()) {
      Time& quiet_until = quiet_until_.try_emplace(warning.kind(), now).first->second;
      if (now < quiet_until) continue;
      quiet_until = now + kWarningInterval;
      log_warn("heavy client; see `conclavectl clients`", {{"user", client.user()},
                                                           {"client", client.address()},
                                                           {"kind", warning.kind()},
                                                           {"load", warning.text()},
                                                           {"key", warning.key()}});
    }
  }
}

}  // namespace clients
