#include "conclave_c/election.h"

#include "binding.h"
#include "conclave/election.h"
#include "conclave/leader_view.h"
#include "handles.h"
#include "lost_callback.h"
#include "start.h"

using namespace conclave::c;
using conclave::fail;
using conclave::Status;

// NOLINTBEGIN(readability-identifier-naming): the C headers declare these names.
struct conclave_leadership {
  explicit conclave_leadership(conclave::Leadership term) : leadership(std::move(term)) {}
  conclave::Leadership leadership;
  LostCallback on_lost;  // destroyed first
};

struct conclave_leader {
  conclave::Leader leader;
};

struct conclave_leader_view {
  conclave::LeaderView view;
};
// NOLINTEND(readability-identifier-naming)

namespace {

conclave_leadership* new_leadership(conclave::Leadership term) { return new conclave_leadership(std::move(term)); }

conclave_leader* new_leader(std::optional<conclave::Leader> leader) {
  return leader ? new conclave_leader{std::move(*leader)} : nullptr;
}

}  // namespace

conclave_code conclave_election_campaign(conclave_session* session, conclave_str name, conclave_str value,
                                         int64_t timeout_ms, conclave_stop* stop, conclave_leadership** leadership,
                                         conclave_error* error) {
  if (leadership != nullptr) *leadership = nullptr;
  return guarded({{"session", session}, {"leadership", leadership}}, error, [&]() -> Status {
    auto term = conclave::Election(session->session, text(name)).campaign(text(value), call_of(timeout_ms, stop));
    if (!term) return fail(std::move(term.error()));
    *leadership = new_leadership(std::move(*term));
    return {};
  });
}

int64_t conclave_leadership_token(const conclave_leadership* leadership) {
  return leadership != nullptr ? number(leadership->leadership.token()) : 0;
}
conclave_str conclave_leadership_key(const conclave_leadership* leadership) {
  return leadership != nullptr ? borrow(std::string_view(leadership->leadership.key())) : conclave_str{};
}
int conclave_leadership_held(const conclave_leadership* leadership) {
  return leadership != nullptr && leadership->leadership.held();
}

void conclave_leadership_on_lost(conclave_leadership* leadership, void (*lost)(void* user), void* user) {
  if (leadership != nullptr) leadership->on_lost.set(leadership->leadership.lost(), lost, user);
}

conclave_code conclave_leadership_proclaim(conclave_leadership* leadership, conclave_str value, int64_t timeout_ms,
                                           conclave_error* error) {
  return guarded({{"leadership", leadership}}, error,
                 [&]() -> Status { return leadership->leadership.proclaim(text(value), call_of(timeout_ms)); });
}

conclave_code conclave_leadership_commit(conclave_leadership* leadership, const conclave_txn* txn, int64_t timeout_ms,
                                         conclave_stop* stop, conclave_txn_result** result, conclave_error* error) {
  if (result != nullptr) *result = nullptr;
  return guarded({{"leadership", leadership}, {"txn", txn}}, error, [&]() -> Status {
    if (txn->bad) return fail(*txn->bad);
    auto done = leadership->leadership.commit(txn->txn, call_of(timeout_ms, stop));
    if (!done) return fail(std::move(done.error()));
    if (result != nullptr) *result = new_txn_result(std::move(*done));
    return {};
  });
}

conclave_code conclave_leadership_resign(conclave_leadership* leadership, int64_t timeout_ms, conclave_error* error) {
  return guarded({{"leadership", leadership}}, error,
                 [&]() -> Status { return leadership->leadership.resign(call_of(timeout_ms)); });
}

void conclave_leadership_free(conclave_leadership* leadership) { delete leadership; }

conclave_str conclave_leader_value(const conclave_leader* leader) {
  return leader != nullptr ? borrow(std::string_view(leader->leader.value)) : conclave_str{};
}
conclave_str conclave_leader_key(const conclave_leader* leader) {
  return leader != nullptr ? borrow(std::string_view(leader->leader.key)) : conclave_str{};
}
int64_t conclave_leader_token(const conclave_leader* leader) {
  return leader != nullptr ? number(leader->leader.token) : 0;
}
int64_t conclave_leader_lease(const conclave_leader* leader) {
  return leader != nullptr ? number(leader->leader.lease) : 0;
}
void conclave_leader_free(conclave_leader* leader) { delete leader; }

conclave_code conclave_election_leader(conclave_session* session, conclave_str name, int64_t timeout_ms,
                                       conclave_stop* stop, conclave_leader** leader, conclave_error* error) {
  if (leader != nullptr) *leader = nullptr;
  return guarded({{"session", session}, {"leader", leader}}, error, [&]() -> Status {
    auto found = conclave::Election(session->session, text(name)).leader(call_of(timeout_ms, stop));
    if (!found) return fail(std::move(found.error()));
    *leader = new_leader(std::move(*found));
    return {};
  });
}

conclave_code conclave_leader_view_open(conclave_client* client, const conclave_leader_view_options* options,
                                        conclave_leader_view** view, conclave_error* error) {
  if (view != nullptr) *view = nullptr;
  return guarded({{"client", client}, {"options", options}, {"view", view}}, error, [&]() -> Status {
    auto read = options_of<conclave_leader_view_options>(options, CONCLAVE_LEADER_VIEW_OPTIONS_INIT,
                                                         "conclave_leader_view_options");
    if (!read) return fail(std::move(read.error()));
    conclave::LeaderViewOptions wanted;
    wanted.election = text(read->election);
    if (read->on_change != nullptr) {
      wanted.on_change = [call = read->on_change, user = read->user](const std::optional<conclave::Leader>& now) {
        const std::unique_ptr<conclave_leader> leader(new_leader(now));
        call(leader.get(), user);
      };
    }
    auto opened = conclave::LeaderView::open(client->client, std::move(wanted));
    if (!opened) return fail(std::move(opened.error()));
    *view = new conclave_leader_view{std::move(*opened)};
    return {};
  });
}

conclave_code conclave_leader_view_wait_ready(conclave_leader_view* view, int64_t timeout_ms, conclave_error* error) {
  return guarded({{"view", view}}, error, [&]() -> Status { return view->view.wait_ready(call_of(timeout_ms)); });
}

conclave_leader* conclave_leader_view_leader(const conclave_leader_view* view) {
  return view != nullptr ? new_leader(view->view.leader()) : nullptr;
}
void conclave_leader_view_free(conclave_leader_view* view) { delete view; }

conclave_code conclave_election_campaign_start(conclave_session* session, conclave_str name, conclave_str value,
                                               int64_t timeout_ms, conclave_stop* stop, conclave_leadership_done done,
                                               void* user, conclave_error* error) {
  return start({{"session", session}}, done, error, [&] {
    conclave::nonblocking::campaign(conclave::Election(session->session, text(name)), text(value),
                                    call_of(timeout_ms, stop), handler(done, user, new_leadership));
  });
}

conclave_code conclave_election_try_campaign_start(conclave_session* session, conclave_str name, conclave_str value,
                                                   int64_t timeout_ms, conclave_stop* stop,
                                                   conclave_leadership_done done, void* user, conclave_error* error) {
  return start({{"session", session}}, done, error, [&] {
    conclave::nonblocking::try_campaign(conclave::Election(session->session, text(name)), text(value),
                                        call_of(timeout_ms, stop), handler(done, user, new_leadership));
  });
}

conclave_code conclave_leadership_proclaim_start(conclave_leadership* leadership, conclave_str value,
                                                 int64_t timeout_ms, conclave_stop* stop, conclave_done done,
                                                 void* user, conclave_error* error) {
  return start({{"leadership", leadership}}, done, error, [&] {
    conclave::nonblocking::proclaim(leadership->leadership, text(value), call_of(timeout_ms, stop),
                                    handler(done, user));
  });
}

conclave_code conclave_leadership_commit_start(conclave_leadership* leadership, const conclave_txn* txn,
                                               int64_t timeout_ms, conclave_stop* stop, conclave_txn_done done,
                                               void* user, conclave_error* error) {
  return start({{"leadership", leadership}, {"txn", txn}}, done, error, [&]() -> Status {
    if (txn->bad) return fail(*txn->bad);
    conclave::nonblocking::commit(leadership->leadership, txn->txn, call_of(timeout_ms, stop),
                                  handler(done, user, new_txn_result));
    return {};
  });
}

conclave_code conclave_leadership_resign_start(conclave_leadership* leadership, int64_t timeout_ms, conclave_stop* stop,
                                               conclave_done done, void* user, conclave_error* error) {
  return start({{"leadership", leadership}}, done, error, [&] {
    conclave::nonblocking::resign(leadership->leadership, call_of(timeout_ms, stop), handler(done, user));
  });
}

conclave_code conclave_leader_view_wait_ready_start(conclave_leader_view* view, int64_t timeout_ms, conclave_stop* stop,
                                                    conclave_done done, void* user, conclave_error* error) {
  return start({{"view", view}}, done, error,
               [&] { conclave::nonblocking::wait_ready(view->view, call_of(timeout_ms, stop), handler(done, user)); });
}
