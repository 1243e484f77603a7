#include "watch/lag_check.h"

#include <memory>
#include <utility>

#include "client/login.h"
#include "codec/codec.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

namespace {

// A refusal counts too, or a view without permission for the key would stay stale after the member has recovered.
// A rejected token proves nothing, and is renewed for the next check.
bool is_served_read(Core& core, const HttpReply& reply, TimePoint sent_at) {
  const auto json = Json::parse(reply.body);
  if (!json || reply.local) return false;
  const auto error = decode_error(*json);
  if (error && core.login() != nullptr && Login::concerns(*error)) {
    core.login()->renew(sent_at);
    return false;
  }
  return error ? error->code != Code::kUnavailable && error->code != Code::kDeadlineExceeded : has_header(*json);
}

// Also ends the request if the client ends first.
struct PendingRead {
  explicit PendingRead(std::shared_ptr<Exchange> sent) : exchange(std::move(sent)) {}
  ~PendingRead() { exchange->cancel(); }
  PendingRead(const PendingRead&) = delete;
  PendingRead& operator=(const PendingRead&) = delete;

  const std::shared_ptr<Exchange> exchange;
};

}  // namespace

void check_lag(Core& core, std::size_t endpoint, const std::function<void(Core&, bool lags)>& then) {
  Result<Request> request = core.history().probe(false);
  if (!request) return;
  const auto on_reply = [then, sent_at = BootClock::now()](Core& alive, const HttpReply& reply) {
    if (is_served_read(alive, reply, sent_at)) then(alive, false);
  };
  const auto read = std::make_shared<PendingRead>(core.endpoints().member(endpoint)->post(
      request->method, std::move(request->body), false, weak_call(&core, on_reply)));
  const TimePoint deadline = after(kLagMax);
  const auto on_deadline = [then, read, deadline](Core& alive) {
    // If this process was paused or is overloaded, the response may be waiting to be read.
    const bool attentive = BootClock::now() < deadline + alive.tuning().call_quiet && !alive.endpoints().backlogged();
    const bool sent = read->exchange->sent();
    if (read->exchange->cancel() && sent && attentive) then(alive, true);
  };
  core.loop().at(deadline, weak_call(&core, on_deadline));
}

}  // namespace conclave::inline v1::internal
