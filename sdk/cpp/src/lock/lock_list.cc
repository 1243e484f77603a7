#include "conclave/lock_list.h"

#include <algorithm>
#include <charconv>
#include <map>
#include <utility>

#include "conclave/range_pager.h"
#include "lock/contenders.h"
#include "lock/other_kinds.h"

namespace conclave {
inline namespace v1 {

namespace {

constexpr std::int64_t kLockKeysPerPage = 1000;

using QueuesByName = std::map<std::pair<std::string, LockKind>, LockQueue>;

void add_lock_key(QueuesByName& queues, const KeyValue& kv) {
  const auto key = internal::parse_contender_key(kv);
  if (!key) return;
  Contender contender = internal::decode_contender(kv);
  contender.shared = key->reads;
  LockQueue& queue = queues[{std::string(key->name), key->kind}];
  // The key of a lock has an owner record, or no value.
  if (key->kind == LockKind::kMutex && !contender.since && !kv.value.empty()) queue.values[contender.token] = kv.value;
  queue.contenders.push_back(std::move(contender));
}

}  // namespace

Result<std::vector<LockQueue>> list_locks(const Client& client, std::string_view prefix, const CallOptions& call) {
  QueuesByName queues;
  RangePager pager(client, {.key = std::string(prefix), .prefix = true, .limit = kLockKeysPerPage, .call = call});
  while (!pager.done()) {
    auto found = pager.next();
    if (!found) return fail(std::move(found.error()));
    for (const KeyValue& kv : found->kvs) add_lock_key(queues, kv);
  }
  std::vector<LockQueue> locks;
  for (auto& [lock, queue] : queues) {
    std::vector<Contender>& contenders = queue.contenders;
    // A prefix that reaches into the keys of a lock selects only a part of its queue.
    if (!(lock.first + '/').starts_with(prefix)) continue;
    std::ranges::sort(contenders, {}, &Contender::token);
    std::size_t limit = 1;
    if (lock.second == LockKind::kSemaphore) {
      auto stored = client.get(internal::limit_key(lock.first), {.revision = pager.revision(), .call = call});
      if (!stored) return fail(std::move(stored.error()));
      const std::string text = (*stored).value_or(KeyValue{}).value;
      std::from_chars(text.data(), text.data() + text.size(), limit);  // leaves it unchanged if there is no number
    }
    internal::mark_holders(contenders, limit);
    locks.push_back({.name = lock.first,
                     .kind = lock.second,
                     .contenders = std::move(contenders),
                     .values = std::move(queue.values)});
  }
  return locks;
}

}  // namespace v1
}  // namespace conclave
