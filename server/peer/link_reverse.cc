// Reverse connections let two members communicate when only one can connect, as with a stale DNS record. The member
// that cannot connect requests one over an incoming connection. The peer opens it, the two swap roles, and the ordinary
// handshake follows, so each side applies its admission rules to the other.
#include <algorithm>

#include "base/log.h"
#include "base/text.h"
#include "peer/link.h"

namespace peer {

// --- The member that cannot connect

bool Link::accepts_reverse(const Stream& stream) const {
  if (state_ == State::kUp || state_ == State::kClosed) return false;
  const bool needs_tls = !urls_.empty() && std::all_of(urls_.begin(), urls_.end(),
                                                       [](const std::string& url) { return parse_url(url)->secure; });
  if (!needs_tls) return true;
  // It must be encrypted and authenticated like the connection that it substitutes.
  const http::TlsSession* const tls = stream.tls();
  return tls != nullptr && (tls->verified_certificate() != nullptr || !core_.options.tls->verifies_servers());
}

void Link::use_reverse(std::shared_ptr<Stream> stream) {
  cancel_dial();
  timer_.cancel();
  state_ = State::kWaiting;
  dial(std::move(stream));
}

// --- The member that can

void Link::on_reverse_request() {
  if (reverse_dial_ || urls_.empty()) return;
  if (!parse_url(url())->secure && !core_.listens_without_tls) {
    return reverse_opened(fail(Code::kFailedPrecondition, "this member accepts peer traffic only over TLS"));
  }
  reverse_dial_ =
      Dial::start(core_.io, core_.resolver, dial_options(Hello::Kind::kReverse),
                  [self = shared_from_this()](Result<Dialed> result) { self->reverse_opened(std::move(result)); });
}

void Link::reverse_opened(Result<Dialed> result) {
  reverse_dial_.reset();
  if (result && result->answer.verdict == Verdict::kAccepted) return core_.on_reverse_opened(std::move(result->stream));
  if (log_due("reverse")) {
    const std::string error = result ? result->answer.text.substr(0, kRefusalTextBytesMax) : result.error().message;
    log_warn("cannot open a reverse connection for a peer that cannot reach this member",
             {{"peer", hex_text(peer_)}, {"url", url()}, {"error", error}});
  }
  ++next_url_;  // the peer repeats its request
}

}  // namespace peer
