#include "watch/lag_check.h"

#include <memory>
#include <optional>
#include <utility>

#include "client/login.h"
#include "codec/codec.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

namespace {

// Returns nothing if the reply proves neither. That includes a rejected token, which is renewed for the next check.
// A final error counts as served, or a view without permission for the key would stay stale after the member has
// recovered.
std::optional<bool> shows_lag(Core& core, const HttpReply& reply, TimePoint sent_at) {
  const auto json = Json::parse(reply.body);
  if (!json || reply.local) return std::nullopt;
  const auto error = decode_error(*json);
  if (!error) return has_header(*json) ? std::optional(false) : std::nullopt;
  if (core.login() != nullptr && Login::concerns(*error)) {
    core.login()->renew(sent_at);
    return std::nullopt;
  }
  return error->code == Code::kUnavailable || error->code == Code::kDeadlineExceeded ||
         error->detail.cause == ErrorCause::kMemberCannotServe;
}

// Also ends the request if the client ends first.
struct PendingRead {
  explicit PendingRead(std::shared_ptr<Exchange> sent) : exchange(std::move(sent)) {}
  ~PendingRead() { exchange->cancel(); }
  PendingRead(const PendingRead&) = delete;
  PendingRead& operator=(const PendingRead&) = delete;

  const std::shared_ptr<Exchange> exchange;
};

void read_until(Core& core, std::size_t endpoint, TimePoint deadline, bool confirm, const LagChecked& then) {
  Result<Request> request = core.history().probe(false);
  if (!request) return;
  const auto on_reply = [=, sent_at = BootClock::now()](Core& alive, const HttpReply& reply) {
    const auto lags = shows_lag(alive, reply, sent_at);
    if (!lags) return;
    const TimePoint again_at = deadline - kLagMax / 2;  // an election or a burst of load causes brief refusals
    if (!*lags || !confirm || BootClock::now() >= again_at) return then(alive, *lags);
    const auto again = [endpoint, then](Core& later) { read_until(later, endpoint, after(kLagMax / 2), false, then); };
    alive.loop().at(again_at, weak_call(&alive, again));
  };
  const auto read = std::make_shared<PendingRead>(core.endpoints().member(endpoint)->post(
      request->method, std::move(request->body), false, weak_call(&core, on_reply)));
  const auto on_deadline = [then, read, deadline](Core& alive) {
    // If this process was paused or is overloaded, the response may be waiting to be read.
    const bool attentive = BootClock::now() < deadline + alive.tuning().call_quiet && !alive.endpoints().backlogged();
    const bool sent = read->exchange->sent();
    if (read->exchange->cancel() && sent && attentive) then(alive, true);
  };
  core.loop().at(deadline, weak_call(&core, on_deadline));
}

}  // namespace

void check_lag(Core& core, std::size_t endpoint, bool confirm, const LagChecked& then) {
  read_until(core, endpoint, after(kLagMax), confirm, then);
}

}  // namespace conclave::inline v1::internal
