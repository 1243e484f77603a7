#include "auth/sessions.h"

#include <openssl/sha.h>

#include <algorithm>
#include <charconv>
#include <optional>
#include <vector>

namespace auth {
namespace {

// etcd's tokens are letters, a dot and digits. The letters carry 141 random bits.
std::string token_ending_in(int64_t number, Random& random) {
  std::string token(30, 'a');
  for (char& letter : token) letter = static_cast<char>('a' + random.next() % 26);
  return token + "." + std::to_string(number);
}

// The digits are the issuer's TTL in milliseconds, or 1. The digest covers them, so a client cannot change them.
std::optional<std::chrono::milliseconds> stated_ttl(std::string_view token) {
  const std::string_view digits = token.substr(token.rfind('.') + 1);
  int64_t number = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), number);
  if (number <= 1) return std::nullopt;
  return std::chrono::milliseconds(number);
}

}  // namespace

bool Session::use(Time now) {
  const Time expires = expiry();
  if (now >= expires - early_by_.load(std::memory_order_relaxed)) return false;
  // Rounded, so that a busy token's cache line is not written on every request.
  if (now + idle_ttl_ > expires + std::chrono::milliseconds(10)) extend(now + idle_ttl_);
  return true;
}

void Session::extend(Time until) {
  Time current = expiry();
  while (current < until && !expiry_.compare_exchange_weak(current, until, std::memory_order_relaxed)) {
  }
}

void Session::limit_idle_time(Time ttl) {
  early_by_.store(std::max(idle_ttl_ - ttl, Time::zero()), std::memory_order_relaxed);
}

std::string Sessions::issue(Random& random) const {
  return token_ending_in(std::chrono::ceil<std::chrono::milliseconds>(ttl_).count(), random);
}

Bytes Sessions::digest_of(std::string_view token) {
  Bytes digest(SHA256_DIGEST_LENGTH, '\0');
  SHA256(reinterpret_cast<const unsigned char*>(token.data()), token.size(),
         reinterpret_cast<unsigned char*>(digest.data()));
  return digest;
}

void Sessions::add(const Bytes& digest, Identity identity, Session::Time now, Session::Time age) {
  if (age >= ttl_) return;
  MutexLock lock(mutex_);
  if (sessions_.size() >= sweep_at_) sweep(now);
  const Session::Time expiry = now + ttl_ - std::max(age, Session::Time::zero());
  Known& known = sessions_[digest];
  if (!known.session) known.session = std::make_shared<Session>(std::move(identity), expiry, ttl_);
  known.session->extend(expiry);
  known.replicated_expiry = std::max(known.replicated_expiry, expiry);
}

std::vector<Sessions::Use> Sessions::uses(Session::Time now, Session::Time lead) const {
  std::vector<Use> found;
  MutexLock lock(mutex_);
  for (const auto& [digest, known] : sessions_) {
    const Session::Time expiry = known.session->expiry();
    if (expiry <= now || expiry - known.replicated_expiry < lead) continue;
    found.push_back({digest, known.session->identity(), std::max(now + ttl_ - expiry, Session::Time::zero())});
  }
  return found;
}

std::shared_ptr<Session> Sessions::find(std::string_view token) const {
  const Bytes digest = digest_of(token);
  MutexLock lock(mutex_);
  const auto found = sessions_.find(digest);
  if (found == sessions_.end()) return nullptr;
  if (const auto ttl = stated_ttl(token)) found->second.session->limit_idle_time(*ttl);
  return found->second.session;
}

void Sessions::sweep(Session::Time now) {
  Session::Time cutoff = now;
  if (sessions_.size() >= capacity_) {
    std::vector<Session::Time> expiries;
    expiries.reserve(sessions_.size());
    for (const auto& [digest, known] : sessions_) expiries.push_back(known.session->expiry());
    const auto tenth = expiries.begin() + std::ssize(expiries) / 10;
    std::nth_element(expiries.begin(), tenth, expiries.end());
    cutoff = std::max(now, *tenth);
  }
  std::erase_if(sessions_, [cutoff](const auto& entry) { return entry.second.session->expiry() <= cutoff; });
  sweep_at_ = std::min(capacity_, 2 * sessions_.size() + 64);
}

}  // namespace auth
