// Locks and elections.
#include <absl/synchronization/mutex.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "conclave/lock_list.h"
#include "console/backend/api.h"
#include "console/backend/key_listing.h"
#include "serve/mutex_lock.h"

namespace console {
namespace {

constexpr std::int64_t kSearchedKeysMax = 20000;
constexpr std::size_t kLocksMax = 200;
constexpr std::size_t kContendersMax = 100;
constexpr std::size_t kCandidateValueMax = 1024;
constexpr std::size_t kRememberedHoldersMax = 10000;

// The cluster does not record when a lock was acquired, so this remembers when each holder was first listed.
class HolderTimes {
 public:
  std::int64_t first_seen(const conclave::Contender& holder) {
    const serve::MutexLock lock(mutex_);
    const Holder id{holder.token, holder.lease};
    if (const auto known = recent_.find(id); known != recent_.end()) return known->second;
    const auto older = older_.find(id);
    const std::int64_t time = older == older_.end() ? unix_millis(std::chrono::system_clock::now()) : older->second;
    if (recent_.size() == kRememberedHoldersMax) older_ = std::exchange(recent_, {});
    return recent_[id] = time;
  }

 private:
  using Holder = std::pair<conclave::Token, conclave::LeaseId>;
  absl::Mutex mutex_;
  std::map<Holder, std::int64_t> recent_ ABSL_GUARDED_BY(mutex_);
  std::map<Holder, std::int64_t> older_ ABSL_GUARDED_BY(mutex_);
};

const char* kind_text(const conclave::LockQueue& lock) {
  if (lock.kind == conclave::LockKind::kSharedMutex) return "shared mutex";
  if (lock.kind == conclave::LockKind::kSemaphore) return "semaphore";
  return lock.values.empty() ? "mutex" : "election";
}

std::string candidate_value(const conclave::LockQueue& lock, const conclave::Contender& contender) {
  const auto found = lock.values.find(contender.token);
  return found == lock.values.end() ? "" : found->second.substr(0, kCandidateValueMax);
}

Json lock_json(const conclave::LockQueue& lock, HolderTimes& times) {
  Json contenders = Json::array();
  for (const conclave::Contender& contender : lock.contenders) {
    if (contenders.size() == kContendersMax) break;
    contenders.push_back({{"key", encode_key(contender.key)},
                          {"holds", contender.holds},
                          {"shared", contender.shared},
                          {"token", number(contender.token)},
                          {"lease", lease_text(contender.lease)},
                          {"value", candidate_value(lock, contender)},
                          {"host", contender.host},
                          {"pid", contender.pid},
                          {"requested_ms", contender.since ? Json(unix_millis(*contender.since)) : Json()},
                          {"seen_holding_ms", contender.holds ? Json(times.first_seen(contender)) : Json()}});
  }
  return {{"name", encode_key(lock.name)},
          {"kind", kind_text(lock)},
          {"value", candidate_value(lock, lock.contenders.front())},
          {"contenders", contenders},
          {"contender_count", lock.contenders.size()}};
}

std::vector<conclave::LockQueue> search_locks(const conclave::Client& client, const std::string& prefix) {
  if (const std::int64_t count = count_keys(client, prefix); count > kSearchedKeysMax) {
    throw ApiError(HttpStatus::kBadRequest, "the prefix \"" + prefix + "\" has " + std::to_string(count) +
                                                " keys, and at most " + std::to_string(kSearchedKeysMax) +
                                                " are searched for locks; enter a longer prefix");
  }
  return conclave::list_locks(client, prefix).or_throw();
}

Json get_locks(const Call& call, const std::vector<std::string>& default_prefixes, HolderTimes& times) {
  const bool is_chosen = call.parameters.has("prefix");
  Json searched = Json::array();
  Json denied = Json::array();
  std::map<std::pair<std::string, conclave::LockKind>, conclave::LockQueue> found;
  for (const std::string& prefix : is_chosen ? std::vector{call.parameters.key("prefix")} : default_prefixes) {
    try {
      for (const auto& lock : search_locks(call.client, prefix)) found[{lock.name, lock.kind}] = lock;
      searched.push_back(encode_key(prefix));
    } catch (const conclave::Exception& error) {
      if (is_chosen || error.error().code != conclave::Code::kPermissionDenied) throw;
      denied.push_back(encode_key(prefix));
    }
  }
  Json locks = Json::array();
  for (auto lock = found.begin(); lock != found.end() && locks.size() < kLocksMax; ++lock)
    locks.push_back(lock_json(lock->second, times));
  return {{"searched", searched}, {"denied", denied}, {"total", found.size()}, {"locks", locks}};
}

// Deletes the holder's key rather than its lease, which may carry other locks and registrations.
Json release_lock(const Call& call) {
  const std::string key = call.parameters.key("key");
  conclave::Txn txn;
  txn.when(conclave::compare::create_revision(key) == call.parameters.integer("token"));
  txn.then(conclave::op::del(key));
  if (!call.client.commit(txn).or_throw().succeeded)
    throw ApiError(HttpStatus::kConflict, "this holder has already left the lock; nothing was changed");
  return Json::object();
}

}  // namespace

std::vector<Route> lock_routes(std::vector<std::string> default_prefixes) {
  return {{"/api/locks", RouteKind::kRead,
           [prefixes = std::move(default_prefixes), times = std::make_shared<HolderTimes>()](const Call& call) {
             return get_locks(call, prefixes, *times);
           }},
          {"/api/lock/release", RouteKind::kWrite, release_lock}};
}

}  // namespace console
