#include "conclave/session.h"

#include <cstdint>
#include <utility>

#include "session/session_core.h"
#include "session/session_source.h"

namespace conclave {
inline namespace v1 {

namespace {
constexpr const char* kClosed = "the session was closed";
}  // namespace

class Session::Impl {
 public:
  Impl(std::shared_ptr<internal::Handle> handle, std::shared_ptr<internal::SessionSource> source)
      : handle_(std::move(handle)), source_(std::move(source)) {
    closer_ = handle_->core()->on_close(
        [source = source_] { source->stop_reopening()->lose("the client was closed", true, LogLevel::kInfo); });
  }
  ~Impl() {
    handle_->core()->forget_close(closer_);
    if (!orphaned_) source_->stop_reopening()->lose(kClosed, true, LogLevel::kInfo);
    source_->end_callbacks();
  }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  const std::shared_ptr<internal::Handle>& handle() const { return handle_; }
  const std::shared_ptr<internal::SessionSource>& source() const { return source_; }
  std::shared_ptr<internal::SessionCore> session() const { return source_->current().session; }
  void orphan() {
    orphaned_ = true;
    source_->stop_reopening()->orphan();
  }

 private:
  const std::shared_ptr<internal::Handle> handle_;
  const std::shared_ptr<internal::SessionSource> source_;
  std::uint64_t closer_ = 0;
  bool orphaned_ = false;
};

const std::shared_ptr<internal::Handle>& internal::Access::handle(const Session& session) {
  return session.impl_->handle();
}

const std::shared_ptr<internal::SessionCore>& internal::Access::session(const Session& session) {
  return session.impl_->source()->first();
}

const std::shared_ptr<internal::SessionSource>& internal::SessionAccess::source(const Session& session) {
  return session.impl_->source();
}

Session::Session(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Session::Session(Session&&) noexcept = default;
Session& Session::operator=(Session&&) noexcept = default;
Session::~Session() = default;

Result<Session> Session::open(const Client& client, SessionOptions options) {
  if (auto checked = internal::check_ttl(options.ttl); !checked) return fail(std::move(checked.error()));
  if (options.call.stop.stop_requested()) return fail(Code::kCancelled, "stopped by the caller");
  const auto& handle = internal::Access::handle(client);
  if (handle->core()->closed()) return fail(handle->core()->why_closed());
  auto source = internal::SessionSource::open(handle->core(), std::move(options));
  if (!source) return fail(std::move(source.error()));
  return Session(internal::make_homebound<Impl>(handle, std::move(*source)));
}

std::stop_token Session::lost() const { return impl_->session()->lost_for_application(); }
bool Session::held() const { return impl_->session()->held(); }
SessionState Session::state() const { return impl_->session()->state(); }
LeaseId Session::lease() const { return impl_->session()->lease(); }
std::chrono::seconds Session::ttl() const { return impl_->session()->ttl(); }

Status Session::wait_ready(CallOptions call) const {
  auto live = impl_->source()->wait_live(internal::deadline_of(call, std::nullopt), call.stop);
  if (!live) return fail(std::move(live.error()));
  return {};
}

Status Session::close(CallOptions call) {
  if (impl_->handle()->core()->forked()) return fail(internal::Core::forked_error());
  const auto last = impl_->source()->stop_reopening();
  last->lose(kClosed, false, LogLevel::kInfo);
  return last->revoke(call);
}

void Session::orphan() {
  if (!impl_->handle()->core()->forked()) impl_->orphan();
}

}  // namespace v1
}  // namespace conclave
