#include "conclave/session.h"

#include <utility>

#include "client/callback_owner.h"
#include "client/calls/drivers.h"
#include "conclave/nonblocking.h"
#include "session/session_core.h"
#include "session/session_lifetime.h"

namespace conclave {
inline namespace v1 {

namespace internal {
namespace {

Task<Result<Session>> grant_session(Core& core, std::weak_ptr<Handle> client, std::weak_ptr<CallbackOwner> callbacks,
                                    SessionOptions options, Limit limit) {
  if (auto checked = check_ttl(options.ttl); !checked) co_return fail(std::move(checked.error()));
  if (options.keepalives_per_ttl < kKeepalivesPerTtl || options.keepalives_per_ttl > kKeepalivesPerTtlMax)
    co_return fail(Code::kInvalidArgument, "keepalives_per_ttl: must be 3 to 100");
  auto granted = co_await request_grant(core, options.ttl, limit, Urgency::kOrdinary);
  if (!granted) co_return fail(std::move(granted.error()));
  auto handle = client.lock();
  if (!handle) {
    revoke_lease_in_background(core, granted->lease.id, granted->lease.ttl);
    co_return fail(Core::closed_error());
  }
  co_return Access::make<Session>(std::move(handle), callbacks.lock(),
                                  SessionSource::start(core.shared_from_this(), std::move(options), *granted));
}

// The caller keeps `callbacks` until it has the result.
Task<Result<Session>> open_session(const Client& client, SessionOptions options,
                                   const std::shared_ptr<CallbackOwner>& callbacks) {
  Core& core = Access::core(client);
  const Limit limit(options.call, core.call_timeout());
  return grant_session(core, Access::handle(client), callbacks,
                       callbacks->take(std::move(options), &SessionOptions::on_state), limit);
}

Task<Status> wait_until_live(std::shared_ptr<SessionSource> source, Limit limit) {
  auto live = co_await source->wait_live(limit);
  co_return live ? Status() : fail(std::move(live.error()));
}

}  // namespace
}  // namespace internal

using internal::Access;
using internal::Limit;

class Session::Impl {
 public:
  Impl(std::shared_ptr<internal::Handle> client, std::shared_ptr<internal::CallbackOwner> callbacks,
       std::shared_ptr<internal::SessionSource> leases)
      : handle(std::move(client)),
        source(std::move(leases)),
        lifetime(std::make_shared<internal::SessionLifetime>(source)),
        callbacks_(std::move(callbacks)) {}
  ~Impl() {
    // An inline handler must not start an on_state for which it would then wait on the timer thread.
    if (internal::HandlerQueue::in_bypass()) source->end_callbacks();
    source->stop_reopening();
    lifetime = nullptr;
    source->abandon();
    source->end_callbacks();  // even if a lock keeps the lease, because on_state may refer to the caller's variables
  }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  internal::Core& core() const { return *handle->core(); }
  std::shared_ptr<internal::SessionCore> session() const { return source->current().session; }

  // Ends the session now; the task revokes its lease.
  internal::Task<Status> close(const CallOptions& call) const {
    if (core().forked()) return internal::ready<Status>(fail(internal::Core::forked_error()));
    const auto last = source->stop_reopening();
    last->lose("the session was closed", false, LogLevel::kInfo);
    return last->revoke(Limit(call, core().call_timeout()));
  }

  const std::shared_ptr<internal::Handle> handle;
  const std::shared_ptr<internal::SessionSource> source;
  std::shared_ptr<internal::SessionLifetime> lifetime;

 private:
  const std::shared_ptr<internal::CallbackOwner> callbacks_;
};

const std::shared_ptr<internal::Handle>& Access::handle(const Session& session) { return session.impl_->handle; }
const std::shared_ptr<internal::SessionSource>& Access::source(const Session& session) { return session.impl_->source; }
const std::shared_ptr<internal::SessionLifetime>& Access::lifetime(const Session& session) {
  return session.impl_->lifetime;
}

Session::Session(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Session::Session(const Session&) = default;
Session& Session::operator=(const Session&) = default;
Session::Session(Session&&) noexcept = default;
Session& Session::operator=(Session&&) noexcept = default;
Session::~Session() = default;

Result<Session> Session::open(const Client& client, SessionOptions options) {
  const auto callbacks = std::make_shared<internal::CallbackOwner>();
  return block(Access::core(client), internal::open_session(client, std::move(options), callbacks));
}

void nonblocking::open_session(const Client& client, SessionOptions options, Completion<Session> done) {
  auto callbacks = std::make_shared<internal::CallbackOwner>();
  auto task = internal::open_session(client, std::exchange(options, {}), callbacks);
  const internal::RunsOn runs_on = done.runs_on();
  Completion<Session> owner = [callbacks = std::move(callbacks),
                               done = std::move(done)](Result<Session> session) mutable {
    callbacks = nullptr;
    std::move(done)(std::move(session));
  };
  start(Access::core(client), std::move(task), Completion<Session>(runs_on, std::move(owner)));
}

std::stop_token Session::lost() const { return impl_->session()->lost_for_application(); }
bool Session::held() const { return impl_->session()->held(); }
SessionState Session::state() const { return impl_->session()->state(); }
LeaseId Session::lease() const { return impl_->session()->lease(); }
std::chrono::seconds Session::ttl() const { return impl_->session()->ttl(); }
std::chrono::milliseconds Session::remaining() const { return impl_->session()->remaining(); }

Status Session::wait_ready(CallOptions call) const {
  return block(impl_->core(), internal::wait_until_live(impl_->source, Limit::of(call)));
}

void nonblocking::wait_ready(const Session& session, const CallOptions& call, Completion<void> done) {
  start(Access::impl(session).core(), internal::wait_until_live(Access::source(session), Limit::of(call)),
        std::move(done));
}

Status Session::close(CallOptions call) { return block(impl_->core(), impl_->close(call)); }

void nonblocking::close(Session& session, const CallOptions& call, Completion<void> done) {
  start(Access::impl(session).core(), Access::impl(session).close(call), std::move(done));
}

void Session::orphan() {
  if (!impl_->core().forked()) impl_->lifetime->orphan();
}

}  // namespace v1
}  // namespace conclave
