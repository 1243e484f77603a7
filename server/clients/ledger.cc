#include "clients/ledger.h"

#include <algorithm>

namespace clients {
namespace {

constexpr int64_t kLightConnectionStreams = 16;
constexpr std::chrono::seconds kRefusalDelayMin{1};
constexpr std::chrono::milliseconds kRefusalSpacing{1};
constexpr int64_t kCallsPerSample = 61;  // a prime, so that a client's cycle of calls does not hide some of them
constexpr int64_t kWrittenBytesPerSample = 16'381;

}  // namespace

std::shared_ptr<Meter> Ledger::connect(std::string_view address) {
  std::shared_ptr<Account> anonymous = account(std::string(address.substr(0, address.rfind(':'))), {}, nullptr);
  const Pool::Grant grant = connections_.take(anonymous->address_connections.load(), /*light_use=*/true);
  // Leaked connections are mostly idle. Closing them keeps other programs at their address connected.
  if (grant != Pool::Grant::kGranted && anonymous->evictions_due < connections_.limit() / 8) ++anonymous->evictions_due;
  if (grant == Pool::Grant::kRefused) return nullptr;
  return std::make_shared<Meter>(*this, std::move(anonymous), grant == Pool::Grant::kOverShare);
}

std::vector<std::shared_ptr<Account>> Ledger::accounts() const {
  std::vector<std::shared_ptr<Account>> all;
  const MutexLock lock(mutex_);
  all.reserve(accounts_.size());
  for (const auto& [name, account] : accounts_) all.push_back(account);
  return all;
}

std::shared_ptr<Account> Ledger::account(const std::string& address, const std::string& user,
                                         const std::shared_ptr<Account>& anonymous) {
  const MutexLock lock(mutex_);
  if (accounts_.size() >= forget_at_) forget_idle_accounts();
  std::shared_ptr<Account>& account = accounts_[{address, user}];
  if (account == nullptr) account = std::make_shared<Account>(address, user, anonymous);
  return account;
}

// An account is idle if no connection or stream refers to it. Those with the most traffic stay, because a client may
// open a new connection for every call.
void Ledger::forget_idle_accounts() {
  std::vector<std::pair<int64_t, decltype(accounts_)::iterator>> idle;
  for (auto at = accounts_.begin(); at != accounts_.end(); ++at) {
    const Account& account = *at->second;
    if (at->second.use_count() == 1) idle.emplace_back(account.bytes.value() + account.written_bytes.value(), at);
  }
  std::sort(idle.begin(), idle.end(), [](const auto& a, const auto& b) { return a.first > b.first; });
  for (size_t i = kIdleAccountsMax; i < idle.size(); ++i) accounts_.erase(idle[i].second);
  forget_at_ = accounts_.size() + kIdleAccountsMax;
}

Meter::Meter(Ledger& ledger, std::shared_ptr<Account> anonymous, bool over_share)
    : ledger_(ledger), anonymous_(std::move(anonymous)), over_share_(over_share), account_(anonymous_) {
  ++anonymous_->address_connections;
  ++anonymous_->connections;
}

bool Meter::must_close() {
  if (ledger_.connections_.would_grant_again(anonymous_->address_connections)) return false;
  ledger_.connections_.count_refusal();
  return true;
}

bool Meter::must_evict() {
  const Pool& pool = ledger_.connections_;
  std::atomic<int64_t>& due = anonymous_->evictions_due;
  int64_t expected = due.load();
  if (expected > 0 && pool.used() < pool.limit() - pool.limit() / 8) due = expected = 0;  // there is room again
  return expected > 0 && due.compare_exchange_strong(expected, expected - 1);
}

bool Meter::keeps_lease(std::chrono::nanoseconds now) {
  constexpr std::chrono::seconds kKeptMax{30};  // the holder of a longer lease has time to connect again
  if (const auto ttl = std::exchange(renewed_for_, {}); ttl.count() > 0)
    lease_until_ = std::max(lease_until_, now + std::min(ttl, kKeptMax));
  if (now >= lease_until_) return false;
  if (!over_share_ || kept_over_share_) return true;
  kept_over_share_ = ledger_.kept_over_share_++ < ledger_.connections_.limit() / 64;
  if (!kept_over_share_) --ledger_.kept_over_share_;
  return kept_over_share_;
}

void Meter::sent(int64_t bytes) {
  const MutexLock lock(mutex_);
  account_->bytes.add(bytes + uncharged_bytes_.exchange(0, std::memory_order_relaxed));
}

void Meter::close() {
  sent(0);
  const MutexLock lock(mutex_);
  closed_ = true;
  --account_->connections;
  --anonymous_->address_connections;
  if (kept_over_share_) --ledger_.kept_over_share_;
  ledger_.connections_.release();
}

void Meter::count(const std::string& user, const Call& call) {
  const MutexLock lock(mutex_);
  Account& account = *switch_to(user);
  account.call_key.offer(call.key, account.calls.add(1), 1, kCallsPerSample);
  if (call.written_bytes == 0) return;
  account.write_key.offer(call.key, account.written_bytes.add(call.written_bytes), call.written_bytes,
                          kWrittenBytesPerSample);
}

const std::shared_ptr<Account>& Meter::switch_to(const std::string& user) {
  if (account_->user == user) return account_;
  std::shared_ptr<Account> next = user.empty() ? anonymous_ : ledger_.account(anonymous_->address, user, anonymous_);
  if (!closed_) {
    --account_->connections;
    ++next->connections;
  }
  account_ = std::move(next);
  return account_;
}

std::shared_ptr<Account> Meter::account_of(const std::string& user) {
  const MutexLock lock(mutex_);
  return switch_to(user);
}

std::unique_ptr<StreamSlot> StreamSlot::take(std::shared_ptr<Meter> meter, const std::string& user, StreamKind kind) {
  std::shared_ptr<Account> account = meter->account_of(user);
  const bool light_use = meter->streams_[kOrdinaryStream] + meter->streams_[kKeepaliveStream] < kLightConnectionStreams;
  if (meter->ledger_.streams_.at(kind).take(account->streams.at(kind).load(), light_use) == Pool::Grant::kRefused)
    return nullptr;
  return std::unique_ptr<StreamSlot>(new StreamSlot(std::move(meter), std::move(account), kind));
}

StreamSlot::StreamSlot(std::shared_ptr<Meter> meter, std::shared_ptr<Account> account, StreamKind kind)
    : meter_(std::move(meter)), account_(std::move(account)), kind_(kind) {
  ++meter_->streams_.at(kind_);
  charge(1);
}

StreamSlot::~StreamSlot() {
  charge(-1);
  --meter_->streams_.at(kind_);
  meter_->ledger_.streams_.at(kind_).release();
}

void StreamSlot::charge(int64_t sign) {
  account_->streams.at(kind_) += sign;
  account_->watches += sign * watches_;
}

void StreamSlot::count(const std::string& user, const Call& call) {
  meter_->count(user, call);
  if (account_->user == user) return;
  charge(-1);
  account_ = meter_->account_of(user);
  charge(1);
}

void StreamSlot::set_watches(int64_t watches, std::string_view new_key) {
  const int64_t added = watches - std::exchange(watches_, watches);
  if (added == 0) return;
  // A leak makes the total grow, while short watches keep it in one place.
  const int64_t before = account_->watches.fetch_add(added);
  if (added > 0) account_->watch_key.offer(new_key, before, added, kCallsPerSample);
}

std::unique_ptr<DelayedRefusal> DelayedRefusal::start(std::shared_ptr<Meter> meter, std::chrono::nanoseconds now) {
  const bool light_use = meter->delayed_refusals_ < kLightConnectionStreams;
  std::atomic<int64_t>& count = light_use ? meter->ledger_.light_refusals_ : meter->ledger_.heavy_refusals_;
  if (!light_use && count >= kDelayedRefusalsMax) return nullptr;
  return std::unique_ptr<DelayedRefusal>(new DelayedRefusal(std::move(meter), count, now));
}

DelayedRefusal::DelayedRefusal(std::shared_ptr<Meter> meter, std::atomic<int64_t>& count, std::chrono::nanoseconds now)
    : meter_(std::move(meter)), count_(count), ahead_(count.fetch_add(1)), started_(now) {
  ++meter_->delayed_refusals_;
}

std::chrono::nanoseconds DelayedRefusal::due() const {
  return started_ + kRefusalDelayMin + std::min(ahead_, count_.load() - 1) * kRefusalSpacing;
}

DelayedRefusal::~DelayedRefusal() {
  --meter_->delayed_refusals_;
  --count_;
}

}  // namespace clients
