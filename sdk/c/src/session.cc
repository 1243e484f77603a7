#include "conclave_c/session.h"

#include "binding.h"
#include "handles.h"
#include "start.h"

using namespace conclave::c;
using conclave::fail;
using conclave::Status;

static_assert(static_cast<int>(conclave::SessionState::kLost) == CONCLAVE_SESSION_LOST);

namespace {

conclave::Result<conclave::SessionOptions> session_from(const conclave_session_options* options) {
  auto read = options_of<conclave_session_options>(options, CONCLAVE_SESSION_OPTIONS_INIT, "conclave_session_options");
  if (!read) return fail(std::move(read.error()));
  conclave::SessionOptions wanted;
  wanted.ttl = std::chrono::seconds(read->ttl_s);
  wanted.reopen = read->reopen != 0;
  wanted.call = call_of(read->timeout_ms, read->stop);
  if (read->on_state != nullptr) {
    wanted.on_state = [call = read->on_state, user = read->user](conclave::SessionState state, const std::string& why) {
      call(static_cast<conclave_session_state_code>(state), borrow(std::string_view(why)), user);
    };
  }
  return wanted;
}

}  // namespace

conclave_code conclave_session_open(conclave_client* client, const conclave_session_options* options,
                                    conclave_session** session, conclave_error* error) {
  if (session != nullptr) *session = nullptr;
  return guarded({{"client", client}, {"session", session}}, error, [&]() -> Status {
    auto wanted = session_from(options);
    if (!wanted) return fail(std::move(wanted.error()));
    auto opened = conclave::Session::open(client->client, std::move(*wanted));
    if (!opened) return fail(std::move(opened.error()));
    *session = new conclave_session{*client, std::move(*opened)};
    return {};
  });
}

conclave_code conclave_session_with_max_hold(const conclave_session* session, int64_t max_hold_ms,
                                             conclave_session** bounded, conclave_error* error) {
  if (bounded != nullptr) *bounded = nullptr;
  return guarded({{"session", session}, {"bounded", bounded}}, error, [&]() -> Status {
    if (max_hold_ms <= 0) return fail(conclave::Code::kInvalidArgument, "max_hold_ms: must be positive");
    *bounded = new conclave_session{session->client, session->session, std::chrono::milliseconds(max_hold_ms)};
    return {};
  });
}

conclave::LockOptions conclave::c::lock_options_of(const conclave_session& session, std::int64_t timeout_ms,
                                                   const conclave_stop* stop) {
  LockOptions options = call_of(timeout_ms, stop);
  options.max_hold = session.max_hold;
  return options;
}

int conclave_session_held(const conclave_session* session) { return session != nullptr && session->session.held(); }
conclave_session_state_code conclave_session_state(const conclave_session* session) {
  return session != nullptr ? static_cast<conclave_session_state_code>(session->session.state())
                            : CONCLAVE_SESSION_LOST;
}
int64_t conclave_session_lease(const conclave_session* session) {
  return session != nullptr ? number(session->session.lease()) : 0;
}
int64_t conclave_session_ttl_s(const conclave_session* session) {
  return session != nullptr ? session->session.ttl().count() : 0;
}

conclave_code conclave_session_wait_ready(conclave_session* session, int64_t timeout_ms, conclave_error* error) {
  return guarded({{"session", session}}, error,
                 [&]() -> Status { return session->session.wait_ready(call_of(timeout_ms)); });
}

conclave_code conclave_session_close(conclave_session* session, int64_t timeout_ms, conclave_error* error) {
  return guarded({{"session", session}}, error,
                 [&]() -> Status { return session->session.close(call_of(timeout_ms)); });
}
void conclave_session_orphan(conclave_session* session) {
  if (session != nullptr) session->session.orphan();
}
void conclave_session_free(conclave_session* session) { delete session; }

conclave_code conclave_session_open_start(conclave_client* client, const conclave_session_options* options,
                                          conclave_session_done done, void* user, conclave_error* error) {
  return start({{"client", client}}, done, error, [&]() -> Status {
    auto wanted = session_from(options);
    if (!wanted) return fail(std::move(wanted.error()));
    const auto new_session = [owner = *client](conclave::Session opened) {
      return new conclave_session{owner, std::move(opened)};
    };
    conclave::nonblocking::open_session(client->client, std::move(*wanted), handler(done, user, new_session));
    return {};
  });
}

conclave_code conclave_session_wait_ready_start(conclave_session* session, int64_t timeout_ms, conclave_stop* stop,
                                                conclave_done done, void* user, conclave_error* error) {
  return start({{"session", session}}, done, error, [&] {
    conclave::nonblocking::wait_ready(session->session, call_of(timeout_ms, stop), handler(done, user));
  });
}

conclave_code conclave_session_close_start(conclave_session* session, int64_t timeout_ms, conclave_stop* stop,
                                           conclave_done done, void* user, conclave_error* error) {
  return start({{"session", session}}, done, error,
               [&] { conclave::nonblocking::close(session->session, call_of(timeout_ms, stop), handler(done, user)); });
}
