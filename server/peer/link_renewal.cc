// Replaces a TLS connection after the certificates, CAs or CRLs were reloaded, without losing a frame: the old
// connection carries the traffic until the new one is accepted. The previous certificate and its CA can then be revoked
// or removed without interrupting the cluster. A reverse connection is replaced in the same way as soon as the peer can
// be reached.
#include "base/log.h"
#include "base/text.h"
#include "peer/link.h"

namespace peer {

void Link::renew_if_outdated(TimePoint now) {
  if (retired_ && now - up_since_ > core_.timing.bulk_dead) std::exchange(retired_, nullptr)->close();
  if (state_ == State::kUp && reverse_) close_if_rejected();
  if (state_ != State::kUp || dial_ || replacement_) return;
  const bool outdated = wire_->tls() != nullptr && wire_->tls()->outdated();
  if (!outdated && !reverse_) return;
  if (now < renew_after_ || urls_.empty()) return close_if_rejected();
  dial_ = Dial::start(core_.io, core_.resolver, dial_options(Hello::Kind::kLane),
                      [self = shared_from_this()](Result<Dialed> result) { self->renewed(std::move(result)); });
}

void Link::renewed(Result<Dialed> result) {
  dial_.reset();
  if (!is_accepted(result)) {
    ++next_url_;
    renew_after_ = core_.timing.now() + kBackOffMax;
    return close_if_rejected();
  }
  replacement_ = std::move(*result);
  switch_to_replacement();
}

void Link::close_if_rejected() {
  if (wire_->tls() == nullptr) return;
  if (const auto rejection = wire_->tls()->recheck()) break_off(rejection->reason);
}

void Link::switch_to_replacement() {
  if (!wire_->retire()) return;
  if (retired_) retired_->close();
  retired_ = std::move(wire_);
  start_wire(std::move(*replacement_));
  replacement_.reset();
  wire_->write();
  if (!std::exchange(reverse_, false)) {
    meters_.tls_renewals.add();
  } else if (lane_ == Network::Lane::kControl) {
    log_info("reached a peer directly; closing the reverse connection", {{"peer", hex_text(peer_)}, {"url", url()}});
  }
}

void Link::cancel_dial() {
  if (dial_) dial_->cancel();
  dial_.reset();
  replacement_.reset();
}

}  // namespace peer
