#include "peer/wire.h"

#include <linux/sockios.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>

#include "base/check.h"

namespace peer {

namespace asio = boost::asio;
using ErrorCode = boost::system::error_code;

namespace {

bool is_control(Network::Lane lane) { return lane == Network::Lane::kControl; }

uint64_t token_of(TimePoint now) { return static_cast<uint64_t>(now.time_since_epoch().count()); }

}  // namespace

Wire::Wire(const Timing& timing, std::shared_ptr<Stream> stream, Network::Lane lane, Owner& owner)
    : stream_(std::move(stream)),
      lane_(lane),
      now_(timing.now),
      ping_period_(is_control(lane) ? timing.control_ping : timing.bulk_ping),
      dead_after_(is_control(lane) ? timing.control_dead : timing.bulk_dead),
      owner_(&owner),
      parser_(lane, 0),
      last_ping_(now_()),
      last_sign_(last_ping_) {
  stream_->set_options(dead_after_);
}

void Wire::start() { read(); }

// --- Writing

void Wire::write() {
  if (owner_ == nullptr || writing_) return;
  if (!fill()) {
    if (tls() == nullptr) direct_->lend(stream_->socket().native_handle());  // a TLS session is not thread-safe
    return;
  }
  writing_ = true;
  write_some();
}

bool Wire::fill() {
  batch_.clear();
  heads_.clear();
  buffers_.clear();
  next_buffer_ = 0;
  batch_bytes_ = 0;
  unfinished_ += direct_->reclaim();
  if (!owner_->take(batch_) && !ping_due_ && unfinished_.empty()) return false;
  if (!unfinished_.empty()) buffers_.push_back(asio::buffer(unfinished_));
  CHECK(batch_.size() <= kWriteBatchFrames, batch_.size());
  // Reserved, because the buffers point into it.
  heads_.reserve((batch_.size() + 1) * kFrameHeaderBytes + kPingBytes);
  if (ping_due_) {
    ping_due_ = false;
    pong_awaited_ = true;
    last_ping_ = now_();
    Bytes token;
    append_integer(token, token_of(last_ping_));
    append_header(heads_, FrameType::kPing, lane_, as_bytes(token));
    heads_ += token;
    buffers_.push_back(asio::buffer(heads_));
  }
  for (const Bytes& frame : batch_) {
    const size_t at = heads_.size();
    append_header(heads_, FrameType::kData, lane_, as_bytes(frame));
    buffers_.push_back(asio::buffer(heads_.data() + at, kFrameHeaderBytes));
    if (!frame.empty()) buffers_.push_back(asio::buffer(frame));
    batch_bytes_ += kFrameHeaderBytes + frame.size();
  }
  return true;
}

void Wire::write_some() {
  const asio::const_buffer* all = buffers_.data();
  stream_->write_some({all + next_buffer_, all + buffers_.size()},
                      [self = shared_from_this()](const ErrorCode& error, size_t bytes) {
                        if (self->owner_ == nullptr) return;
                        if (error) return self->broken(self->stream_->describe(error));
                        self->advance(bytes);
                      });
}

void Wire::advance(size_t bytes) {
  written_ += bytes;
  while (next_buffer_ < buffers_.size() && bytes >= buffers_[next_buffer_].size()) {
    bytes -= buffers_[next_buffer_++].size();
  }
  if (next_buffer_ < buffers_.size()) {
    buffers_[next_buffer_] += bytes;
    return write_some();
  }
  writing_ = false;
  unfinished_.clear();
  owner_->written(batch_, batch_bytes_);
  write();
}

// --- Signs of life

void Wire::read() {
  stream_->read_some(asio::buffer(in_), [self = shared_from_this()](const ErrorCode& error, size_t bytes) {
    if (self->owner_ == nullptr) return;
    if (error)
      return self->broken(error == asio::error::eof ? "connection closed by the peer" : self->stream_->describe(error));
    if (auto fed = self->parser_.feed(as_bytes({self->in_.data(), bytes}), *self); !fed) {
      return self->broken(fed.error().message);
    }
    if (self->owner_ != nullptr) self->read();
  });
}

void Wire::on_pong(uint64_t token) {
  const TimePoint now = now_();
  last_sign_ = now;
  const uint64_t current = token_of(now);
  if (token > current) return;  // none of ours
  pong_awaited_ = false;
  owner_->on_round_trip(SteadyClock::duration(static_cast<int64_t>(current - token)));
}

// The other side's kernel acknowledged more. That says nothing of the process behind it, which the control lane
// watches; but a connection that bulk data flows through is no dead one, however late the pong behind the data.
bool Wire::progressed() {
  const uint64_t written =
      written_ + direct_->bytes_written();  // first: a concurrent write must not count as acknowledged
  int unacknowledged = 0;
  if (::ioctl(stream_->socket().native_handle(), SIOCOUTQ, &unacknowledged) != 0) return false;
  const uint64_t acknowledged = written - std::min<uint64_t>(written, static_cast<uint64_t>(unacknowledged));
  const bool more = acknowledged > acknowledged_;
  acknowledged_ = std::max(acknowledged_, acknowledged);
  return more;
}

void Wire::tick(TimePoint now) {
  if (owner_ == nullptr) return;
  if (!is_control(lane_) && progressed()) last_sign_ = now;
  if (now - last_sign_ > dead_after_) {
    return broken("no data received for " + std::to_string(dead_after_.count()) + " ms", /*silent=*/true);
  }
  // One at a time: otherwise the pings' own acknowledgements would look like progress for ever.
  if (!ping_due_ && !pong_awaited_ && now - last_ping_ >= ping_period_) {
    ping_due_ = true;
    write();
  }
}

// --- The end

void Wire::broken(const std::string& why, bool silent) {
  Owner* const owner = owner_;
  close();
  owner->on_broken(why, silent);
}

void Wire::close(bool flush) {
  // Only between batches: half a frame is under way otherwise, and the other side throws the rest away anyhow.
  if (owner_ != nullptr && flush && !writing_ && fill()) {
    stream_->try_write({buffers_.data(), buffers_.data() + buffers_.size()});
  }
  owner_ = nullptr;
  (void)direct_->reclaim();
  stream_->close();
}

bool Wire::retire() {
  if (writing_) return false;
  unfinished_ += direct_->reclaim();
  if (!unfinished_.empty()) return false;  // its sender has asked for a write()
  owner_ = nullptr;
  stream_->shutdown_send();
  return true;
}

}  // namespace peer
