#include "conclave_c/claim.h"

#include "conclave/queue.h"
#include "handles.h"
#include "lost_callback.h"
#include "start.h"

using namespace conclave::c;
using conclave::fail;
using conclave::Status;

struct conclave_claim {  // NOLINT(readability-identifier-naming): C naming convention.
  explicit conclave_claim(conclave::Claim claim) : lock(std::move(claim)) {}
  conclave::Claim lock;
  LostCallback on_lost;  // destroyed first
};

namespace {

conclave_claim* new_claim(conclave::Claim claim) { return new conclave_claim(std::move(claim)); }

template <class Claimed, class Kind>
conclave_code claim_with(Claimed (Kind::*method)(const conclave::Session&, conclave::LockOptions) const,
                         conclave_session* session, conclave_str name, int64_t timeout_ms, const conclave_stop* stop,
                         conclave_claim** claim, conclave_error* error) {
  if (claim != nullptr) *claim = nullptr;
  return guarded({{"session", session}, {"claim", claim}}, error, [&]() -> Status {
    const Kind queue(session->client.client, text(name));
    auto claimed = (queue.*method)(session->session, lock_options_of(*session, timeout_ms, stop));
    if (!claimed) return fail(std::move(claimed.error()));
    *claim = wrapped(new_claim, std::move(*claimed));
    return {};
  });
}

}  // namespace

conclave_code conclave_queue_claim(conclave_session* session, conclave_str name, int64_t timeout_ms,
                                   conclave_stop* stop, conclave_claim** claim, conclave_error* error) {
  return claim_with(&conclave::Queue::claim, session, name, timeout_ms, stop, claim, error);
}

conclave_code conclave_queue_claim_start(conclave_session* session, conclave_str name, int64_t timeout_ms,
                                         conclave_stop* stop, conclave_claim_done done, void* user,
                                         conclave_error* error) {
  return start({{"session", session}}, done, error, [&] {
    conclave::nonblocking::claim(conclave::Queue(session->client.client, text(name)), session->session,
                                 lock_options_of(*session, timeout_ms, stop), handler(done, user, new_claim));
  });
}

conclave_code conclave_queue_try_claim(conclave_session* session, conclave_str name, int64_t timeout_ms,
                                       conclave_stop* stop, conclave_claim** claim, conclave_error* error) {
  return claim_with(&conclave::Queue::try_claim, session, name, timeout_ms, stop, claim, error);
}

conclave_code conclave_queue_try_claim_start(conclave_session* session, conclave_str name, int64_t timeout_ms,
                                             conclave_stop* stop, conclave_claim_done done, void* user,
                                             conclave_error* error) {
  return start({{"session", session}}, done, error, [&] {
    conclave::nonblocking::try_claim(conclave::Queue(session->client.client, text(name)), session->session,
                                     lock_options_of(*session, timeout_ms, stop), handler(done, user, new_claim));
  });
}

conclave_code conclave_priority_queue_claim(conclave_session* session, conclave_str name, int64_t timeout_ms,
                                            conclave_stop* stop, conclave_claim** claim, conclave_error* error) {
  return claim_with(&conclave::PriorityQueue::claim, session, name, timeout_ms, stop, claim, error);
}

conclave_code conclave_priority_queue_claim_start(conclave_session* session, conclave_str name, int64_t timeout_ms,
                                                  conclave_stop* stop, conclave_claim_done done, void* user,
                                                  conclave_error* error) {
  return start({{"session", session}}, done, error, [&] {
    conclave::nonblocking::claim(conclave::PriorityQueue(session->client.client, text(name)), session->session,
                                 lock_options_of(*session, timeout_ms, stop), handler(done, user, new_claim));
  });
}

conclave_code conclave_priority_queue_try_claim(conclave_session* session, conclave_str name, int64_t timeout_ms,
                                                conclave_stop* stop, conclave_claim** claim, conclave_error* error) {
  return claim_with(&conclave::PriorityQueue::try_claim, session, name, timeout_ms, stop, claim, error);
}

conclave_code conclave_priority_queue_try_claim_start(conclave_session* session, conclave_str name, int64_t timeout_ms,
                                                      conclave_stop* stop, conclave_claim_done done, void* user,
                                                      conclave_error* error) {
  return start({{"session", session}}, done, error, [&] {
    conclave::nonblocking::try_claim(conclave::PriorityQueue(session->client.client, text(name)), session->session,
                                     lock_options_of(*session, timeout_ms, stop), handler(done, user, new_claim));
  });
}

conclave_code conclave_claim_complete(conclave_claim* claim, const conclave_txn* txn, int64_t timeout_ms,
                                      conclave_stop* stop, conclave_txn_result** result, conclave_error* error) {
  const conclave_txn nothing;
  if (txn == nullptr) txn = &nothing;
  return commit_under_lock(&conclave::Claim::complete, claim, txn, timeout_ms, stop, result, error, "claim");
}

conclave_code conclave_claim_complete_start(conclave_claim* claim, const conclave_txn* txn, int64_t timeout_ms,
                                            conclave_stop* stop, conclave_txn_done done, void* user,
                                            conclave_error* error) {
  const conclave_txn nothing;
  if (txn == nullptr) txn = &nothing;
  return start({{"claim", claim}, {"txn", txn}}, done, error, [&]() -> Status {
    if (txn->bad) return fail(*txn->bad);
    conclave::nonblocking::complete(claim->lock, txn->txn, call_of(timeout_ms, stop),
                                    handler(done, user, new_txn_result));
    return {};
  });
}

conclave_code conclave_claim_commit(conclave_claim* claim, const conclave_txn* txn, int64_t timeout_ms,
                                    conclave_stop* stop, conclave_txn_result** result, conclave_error* error) {
  return commit_under_lock(&conclave::Claim::commit, claim, txn, timeout_ms, stop, result, error, "claim");
}

conclave_code conclave_claim_commit_start(conclave_claim* claim, const conclave_txn* txn, int64_t timeout_ms,
                                          conclave_stop* stop, conclave_txn_done done, void* user,
                                          conclave_error* error) {
  return start({{"claim", claim}, {"txn", txn}}, done, error, [&]() -> Status {
    if (txn->bad) return fail(*txn->bad);
    conclave::nonblocking::commit(claim->lock, txn->txn, call_of(timeout_ms, stop),
                                  handler(done, user, new_txn_result));
    return {};
  });
}

conclave_code conclave_claim_release(conclave_claim* claim, int64_t timeout_ms, conclave_error* error) {
  return guarded({{"claim", claim}}, error, [&]() -> Status { return claim->lock.release(call_of(timeout_ms)); });
}

conclave_code conclave_claim_release_start(conclave_claim* claim, int64_t timeout_ms, conclave_stop* stop,
                                           conclave_done done, void* user, conclave_error* error) {
  return start({{"claim", claim}}, done, error,
               [&] { conclave::nonblocking::release(claim->lock, call_of(timeout_ms, stop), handler(done, user)); });
}

conclave_str conclave_claim_value(const conclave_claim* claim) {
  return claim != nullptr ? borrow(std::string_view(claim->lock.value())) : conclave_str{};
}
conclave_str conclave_claim_key(const conclave_claim* claim) {
  return claim != nullptr ? borrow(std::string_view(claim->lock.key())) : conclave_str{};
}
int64_t conclave_claim_token(const conclave_claim* claim) { return claim != nullptr ? number(claim->lock.token()) : 0; }
int64_t conclave_claim_attempts(const conclave_claim* claim) { return claim != nullptr ? claim->lock.attempts() : 0; }
int conclave_claim_held(const conclave_claim* claim) { return claim != nullptr && claim->lock.held() ? 1 : 0; }

void conclave_claim_on_lost(conclave_claim* claim, void (*lost)(void* user), void* user) {
  if (claim != nullptr) claim->on_lost.set(claim->lock.lost(), lost, user);
}

void conclave_claim_free(conclave_claim* claim) { delete claim; }
