#include "conclave/session.h"

#include <atomic>
#include <utility>

#include "client/calls/drivers.h"
#include "conclave/nonblocking.h"
#include "session/session_core.h"
#include "session/session_source.h"

namespace conclave {
inline namespace v1 {

namespace internal {
namespace {

constexpr const char* kSessionClosed = "the session was closed";

Task<Result<Session>> open_session(Core& core, std::weak_ptr<Handle> client, SessionOptions options, Limit limit) {
  if (auto checked = check_ttl(options.ttl); !checked) co_return fail(std::move(checked.error()));
  auto granted = co_await request_grant(core, options.ttl, limit, Urgency::kOrdinary);
  if (!granted) co_return fail(std::move(granted.error()));
  auto handle = client.lock();
  if (!handle) {
    revoke_lease_in_background(core, granted->lease.id, granted->lease.ttl);
    co_return fail(Core::closed_error());
  }
  co_return Access::make<Session>(std::move(handle),
                                  SessionSource::start(core.shared_from_this(), std::move(options), *granted));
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
  Impl(std::shared_ptr<internal::Handle> client, std::shared_ptr<internal::SessionSource> leases)
      : handle(std::move(client)), source(std::move(leases)) {
    closer_ = core().on_close(
        [source = source] { source->stop_reopening()->lose("the client was closed", true, LogLevel::kInfo); });
  }
  ~Impl() {
    core().forget_close(closer_);
    if (!orphaned_) source->stop_reopening()->lose(internal::kSessionClosed, true, LogLevel::kInfo);
    source->end_callbacks();
  }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  internal::Core& core() const { return *handle->core(); }
  std::shared_ptr<internal::SessionCore> session() const { return source->current().session; }

  void orphan() {
    orphaned_ = true;
    source->stop_reopening()->orphan();
  }

  // Ends the session now; the task revokes its lease.
  internal::Task<Status> close(const CallOptions& call) const {
    const auto last = core().forked() ? source->first() : source->stop_reopening();
    if (!core().forked()) last->lose(internal::kSessionClosed, false, LogLevel::kInfo);
    return owning(last, last->revoke(Limit(call, core().call_timeout())));
  }

  const std::shared_ptr<internal::Handle> handle;
  const std::shared_ptr<internal::SessionSource> source;

 private:
  std::uint64_t closer_ = 0;
  std::atomic<bool> orphaned_{false};
};

const std::shared_ptr<internal::Handle>& Access::handle(const Session& session) { return session.impl_->handle; }
const std::shared_ptr<internal::SessionSource>& Access::source(const Session& session) { return session.impl_->source; }

Session::Session(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Session::Session(const Session&) = default;
Session& Session::operator=(const Session&) = default;
Session::Session(Session&&) noexcept = default;
Session& Session::operator=(Session&&) noexcept = default;
Session::~Session() = default;

Result<Session> Session::open(const Client& client, SessionOptions options) {
  internal::Core& core = Access::core(client);
  const Limit limit(options.call, core.call_timeout());
  return block(core, internal::open_session(core, Access::handle(client), std::move(options), limit));
}

void nonblocking::open_session(const Client& client, SessionOptions options, Completion<Session> done) {
  internal::Core& core = Access::core(client);
  const Limit limit(options.call, core.call_timeout());
  start(core, internal::open_session(core, Access::handle(client), std::move(options), limit), std::move(done));
}

std::stop_token Session::lost() const { return impl_->session()->lost_for_application(); }
bool Session::held() const { return impl_->session()->held(); }
SessionState Session::state() const { return impl_->session()->state(); }
LeaseId Session::lease() const { return impl_->session()->lease(); }
std::chrono::seconds Session::ttl() const { return impl_->session()->ttl(); }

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
  if (!impl_->core().forked()) impl_->orphan();
}

}  // namespace v1
}  // namespace conclave
