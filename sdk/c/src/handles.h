// The handles that more than one file sees.
#pragma once

#include <chrono>
#include <optional>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "binding.h"
#include "conclave/client.h"
#include "conclave/mutex.h"
#include "conclave/session.h"
#include "conclave/txn.h"
#include "conclave_c/mutex.h"
#include "conclave_c/session.h"
#include "conclave_c/txn.h"

struct conclave_client {
  conclave::Client client;
};

struct conclave_session {
  conclave_client client;
  conclave::Session session;
  std::optional<std::chrono::milliseconds> max_hold = std::nullopt;
};

// The keys and what points into them. It does not move: `views` would stay behind.
struct conclave_kv_result {
  conclave_kv_result(std::vector<conclave::KeyValue> found, conclave::Revision at, std::int64_t how_many,
                     bool more_left)
      : kvs(std::move(found)), revision(at), count(how_many), more(more_left) {
    views.reserve(kvs.size());
    for (const conclave::KeyValue& kv : kvs) views.push_back(conclave::c::borrow(kv));
  }
  conclave_kv_result(const conclave_kv_result&) = delete;
  conclave_kv_result& operator=(const conclave_kv_result&) = delete;

  const std::vector<conclave::KeyValue> kvs;
  std::vector<conclave_key_value> views;
  conclave::Revision revision;
  std::int64_t count;
  bool more;
};

struct conclave_txn {
  conclave::Txn txn;
  std::optional<conclave::Error> bad;  // the first argument that made no sense
};

namespace conclave::c {

// The options of a call, checked. `given` may be NULL.
Result<RangeOptions> get_from(conclave_str key, const conclave_get_options* given);
Result<RangeOptions> range_from(const conclave_range_options* given);
Result<PutOptions> put_from(const conclave_put_options* given);
Result<DeleteOptions> delete_from(const conclave_delete_options* given);

std::unique_ptr<conclave_kv_result> result_of(RangeResult found);
std::unique_ptr<conclave_kv_result> result_of(PutResult stored);
std::unique_ptr<conclave_kv_result> result_of(DeleteResult gone);

conclave_txn_result* new_txn_result(TxnResult done);

LockOptions lock_options_of(const conclave_session& session, std::int64_t timeout_ms, const conclave_stop* stop);

conclave_lock* new_lock(Lock lock);

// Hands out what `get` gives: a Result of a Lock, or of one that there may be.
template <class Get>
conclave_code locked(conclave_session* session, conclave_lock** lock, conclave_error* error, Get&& get) {
  if (lock != nullptr) *lock = nullptr;
  return guarded({{"session", session}, {"lock", lock}}, error, [&]() -> Status {
    auto got = std::forward<Get>(get)();
    if (!got) return fail(std::move(got.error()));
    if constexpr (std::is_same_v<decltype(got), Result<Lock>>) {
      *lock = new_lock(std::move(*got));
    } else if (*got) {
      *lock = new_lock(std::move(**got));
    }
    return {};
  });
}

// Runs `commit`, a member function of the Lock, MultiLock or Claim in `lock`.
template <class Commit, class Handle>
conclave_code commit_under_lock(Commit commit, Handle* lock, const conclave_txn* txn, int64_t timeout_ms,
                                conclave_stop* stop, conclave_txn_result** result, conclave_error* error,
                                const char* name = "lock") {
  if (result != nullptr) *result = nullptr;
  return guarded({{name, lock}, {"txn", txn}}, error, [&]() -> Status {
    if (txn->bad) return fail(*txn->bad);
    auto done = (lock->lock.*commit)(txn->txn, call_of(timeout_ms, stop));
    if (!done) return fail(std::move(done.error()));
    if (result != nullptr) *result = new_txn_result(std::move(*done));
    return {};
  });
}

}  // namespace conclave::c
