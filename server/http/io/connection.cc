#include "http/io/connection.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <boost/asio/post.hpp>
#include <cerrno>

#include "base/check.h"
#include "base/log.h"
#include "clients/ledger.h"

namespace http {
namespace {

constexpr std::chrono::seconds kDrainGracePeriod{3};  // for requests in flight
// Enough for a keepalive or a diagnosis from the address of a client that leaks connections.
constexpr std::chrono::seconds kOverShareLifetime{2};
constexpr std::chrono::seconds kEvictionIdleTime{1};

void set_option(int socket, int level, int name, int value) {
  // A socket that refuses an option works without it.
  (void)::setsockopt(socket, level, name, &value, sizeof(value));
}

// A client that is gone without a word (cable, power) is noticed after a minute and a half.
void set_tcp_options(int socket) {
  set_option(socket, IPPROTO_TCP, TCP_NODELAY, 1);
  set_option(socket, SOL_SOCKET, SO_KEEPALIVE, 1);
  set_option(socket, IPPROTO_TCP, TCP_KEEPIDLE, 30);
  set_option(socket, IPPROTO_TCP, TCP_KEEPINTVL, 15);
  set_option(socket, IPPROTO_TCP, TCP_KEEPCNT, 4);
}

}  // namespace

void shrink(std::string& text) {
  text.clear();
  if (text.capacity() > kIdleBufferBytes) std::string().swap(text);
}

void drop_front(std::string& text, size_t bytes) {
  if (bytes == 0) return;
  text.erase(0, bytes);
  if (text.capacity() > std::max(kIdleBufferBytes, 4 * text.size())) text.shrink_to_fit();
}

Connection::Connection(IoThread& io, Socket socket, std::shared_ptr<const Peer> peer, bool tcp)
    : io_(io), inbox_(io.inbox()), peer_(std::move(peer)), tcp_(tcp), socket_(std::move(socket)) {
  if (tcp_) set_tcp_options(socket_->native_handle());
  if (peer_->meter != nullptr && peer_->meter->over_share())
    share_check_at_ = IoThread::Clock::now() + kOverShareLifetime;
}

Connection::~Connection() { CHECK(closed()); }

void Connection::expect(Speaks speaks, Serves serves) {
  speaks_ = speaks;
  serves_ = serves;
  // Not io_.now(), which is stale when the thread has been idle.
  if (speaks == Speaks::kTls) handshake_deadline_ = IoThread::Clock::now() + io_.limits().handshake_timeout;
}

// --- Reading

void Connection::unsettle() {
  if (unsettled_ || closed()) return;
  unsettled_ = true;
  io_.unsettled(shared_from_this());
}

void Connection::wait_read() {
  if (reading_ || read_eof_ || !wants_input()) return;
  reading_ = true;
  auto go_on = [self = shared_from_this()](const boost::system::error_code& error) {
    self->reading_ = false;
    if (!error) self->on_readable();
  };
  if (tls_ != nullptr && tls_->may_have_more()) {
    boost::asio::post(io_.context(), [go_on] { go_on({}); });
  } else {
    socket_->async_wait(tls_ != nullptr && tls_->wants_write() ? Socket::wait_write : Socket::wait_read,
                        std::move(go_on));
  }
}

void Connection::on_readable() {
  if (closed()) return;
  unsettle();
  if (speaks_ != Speaks::kPlain && tls_ == nullptr && !begin_tls()) return;
  if (tls_ != nullptr) return read_tls();
  const ssize_t size = ::recv(native_socket(), io_.read_buffer(), kReadBytes, MSG_DONTWAIT);
  if (size < 0) {
    if (errno != EAGAIN && errno != EWOULDBLOCK && errno != EINTR) abort();
    return;
  }
  if (size == 0) {
    read_eof_ = true;
    return on_eof();
  }
  count_received(static_cast<size_t>(size));
  on_input({io_.read_buffer(), static_cast<size_t>(size)});
}

void Connection::count_received(size_t bytes) {
  last_input_ = io_.now();
  io_.shared().bytes_received.fetch_add(bytes, std::memory_order_relaxed);
  if (peer_->meter != nullptr) peer_->meter->received(static_cast<int64_t>(bytes));
}

// False: there is nothing to be read, or nothing more to be done.
bool Connection::begin_tls() {
  constexpr char kHandshake = 0x16;  // the type of the first record
  char first = 0;
  const ssize_t size = ::recv(native_socket(), &first, 1, MSG_PEEK | MSG_DONTWAIT);
  if (size < 0 && (errno == EAGAIN || errno == EWOULDBLOCK || errno == EINTR)) return false;
  if (size > 0 && first == kHandshake) {
    // A client that has given up gets no signature, so that a backlog of handshakes drains.
    if (client_hung_up()) {
      abort();
      return false;
    }
    tls_ = io_.shared().tls->accept(native_socket(), /*prefer_http2=*/serves_ != Serves::kHttp1);
    if (speaks_ == Speaks::kBoth) handshake_deadline_ = io_.now() + io_.limits().handshake_timeout;
    if (tls_ != nullptr) return true;
  } else if (size > 0 && speaks_ == Speaks::kBoth) {
    speaks_ = Speaks::kPlain;
    return true;
  } else if (size > 0) {
    constexpr std::string_view kAnswer =
        "HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n";
    (void)::recv(native_socket(), io_.read_buffer(), kReadBytes, MSG_DONTWAIT);  // unread, it would destroy the answer
    (void)::send(native_socket(), kAnswer.data(), kAnswer.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
  }
  abort();
  return false;
}

void Connection::read_tls() {
  size_t size = 0;
  const TlsSession::State state = tls_->read(io_.read_buffer(), kReadBytes, size);
  if (handshake_deadline_ != IoThread::Clock::time_point::max() && tls_->established()) on_tls_established();
  if (state == TlsSession::State::kFailed) {
    if (!tls_->established()) io_.shared().tls->refused(peer_->address, tls_->error());
    return abort();
  }
  if (state == TlsSession::State::kEnded) {
    read_eof_ = true;
    return on_eof();
  }
  if (size == 0) return;
  // Does not wait for the next sweep: no request is read with a revoked certificate.
  if (const auto& rejection = tls_->recheck(); rejection && rejection->revoked) return recheck_certificate(io_.now());
  count_received(size);
  on_input({io_.read_buffer(), size});
}

void Connection::adopt_tls(std::unique_ptr<TlsSession> established) {
  speaks_ = Speaks::kTls;
  tls_ = std::move(established);
  on_tls_established();
}

void Connection::on_tls_established() {
  handshake_deadline_ = IoThread::Clock::time_point::max();
  if (const X509* const certificate = tls_->verified_certificate()) {
    peer_ = std::make_shared<const Peer>(
        Peer{.address = peer_->address, .certificate_name = common_name(*certificate), .meter = peer_->meter});
  }
}

// A revoked certificate ends the connection at once. If its CA was removed, which is the last step of a CA rotation,
// requests in flight may finish, and the client reconnects with its new certificate.
void Connection::recheck_certificate(IoThread::Clock::time_point now) {
  const auto& rejection = tls_->recheck();
  if (!rejection) return;
  const bool draining = drain_deadline_ != IoThread::Clock::time_point::max();
  if (!draining) log_warn("closing a client connection", {{"client", peer_->address}, {"reason", rejection->reason}});
  if (rejection->revoked) return abort();
  drain(now);
}

// Asks the client to leave. look() closes the connection after the grace period.
void Connection::drain(IoThread::Clock::time_point now) {
  if (drain_deadline_ != IoThread::Clock::time_point::max()) return;
  drain_deadline_ = now + kDrainGracePeriod;
  begin_stop();
}

bool Connection::account(size_t kept) {
  const size_t counted = !closed() && kept > kRequestBytesFree ? kept - kRequestBytesFree : 0;
  if (counted != accounted_) {
    io_.shared().requests_bytes.fetch_add(counted - accounted_, std::memory_order_relaxed);  // modulo 2^64
    accounted_ = counted;
  }
  return counted == 0 || !io_.shared().crowded();
}

// --- Writing

size_t Connection::pass_bytes_left(size_t done) {
  if (pass_ != io_.pass()) {
    pass_ = io_.pass();
    pass_sent_ = sent_;
    pass_made_ = sent_ + out_.size();
    done = 0;
  }
  return done < kPassBytesMax ? kPassBytesMax - done : 0;
}

void Connection::wait_pass() {
  if (awaits_pass_) return;
  awaits_pass_ = true;
  io_.next_pass(shared_from_this());
}

void Connection::begin_pass() {
  awaits_pass_ = false;
  unsettle();
}

void Connection::settle() {
  unsettled_ = false;
  if (closed()) return;
  before_write();
  if (closed()) return;
  if (!writing_) write();
  if (closed()) return;
  after_write();
  if (closed()) return;
  wait_read();
  if (sheddable_ || !may_be_shed()) return;
  // Streams would hold the room that is meant for keepalives and short calls, so the newest displaces the oldest.
  while (peer_->meter->room_is_short() && io_.shed_oldest()) {
  }
  sheddable_ = true;
  io_.sheddable(weak_from_this());
}

void Connection::write() {
  uint64_t sent = 0;
  const size_t bytes_max = pass_bytes_left(sent_ - pass_sent_);
  const Output::Written written =
      tls_ != nullptr ? out_.write_to(*tls_, bytes_max, sent) : out_.write_to(native_socket(), bytes_max, sent);
  sent_ += sent;
  io_.shared().bytes_sent.fetch_add(sent, std::memory_order_relaxed);
  if (sent > 0 && peer_->meter != nullptr) peer_->meter->sent(static_cast<int64_t>(sent));
  switch (written) {
    case Output::Written::kFailed:
      return abort();
    case Output::Written::kBlocked:
      note_blocked(sent);
      return wait_write();
    case Output::Written::kMore:
      write_deadline_ = IoThread::Clock::time_point::max();
      return wait_pass();
    case Output::Written::kAll:
      write_deadline_ = IoThread::Clock::time_point::max();
      on_written_all();
  }
}

// A client that takes nothing of its answer is cut, by sweep(). One that is answered in parts keeps others from theirs,
// so a few bytes now and then are not enough.
void Connection::note_blocked(size_t written) {
  write_progress_ += written;
  const bool waits = write_deadline_ != IoThread::Clock::time_point::max();
  if (waits && write_progress_ < write_progress_bytes_min()) return;
  write_deadline_ = io_.now() + io_.limits().write_timeout;
  write_progress_ = 0;
}

void Connection::wait_write() {
  writing_ = true;
  socket_->async_wait(Socket::wait_write, [self = shared_from_this()](const boost::system::error_code& error) {
    self->writing_ = false;
    if (!error) self->unsettle();
  });
}

// --- Ends

void Connection::make_room(IoThread::Clock::time_point now) {
  clients::Meter& meter = *peer_->meter;
  if (meter.keeps_lease(now.time_since_epoch())) return;
  if (now >= share_check_at_) {
    share_check_at_ = IoThread::Clock::time_point::max();
    if (meter.must_close()) drain(now);
  }
  if (now - last_input_ >= kEvictionIdleTime && idle() && meter.must_evict()) drain(now);
}

bool Connection::may_be_shed() const {
  return share_check_at_ != IoThread::Clock::time_point::max() && peer_->meter->has_only_ordinary_streams();
}

// Draining would take too long: a leak fills the remaining room within milliseconds.
void Connection::shed() {
  sheddable_ = false;
  if (closed() || !may_be_shed() || peer_->meter->keeps_lease(io_.now().time_since_epoch())) return;
  if (peer_->meter->must_close()) abort();
}

void Connection::look(IoThread::Clock::time_point now) {
  if (tls_ != nullptr) recheck_certificate(now);
  if (closed()) return;
  if (peer_->meter != nullptr) make_room(now);
  if (now >= drain_deadline_) abort();
  if (closed()) return;
  if (now < handshake_deadline_) return sweep(now);
  io_.shared().tls->refused(peer_->address, "the handshake timed out");
  abort();
}

bool Connection::client_hung_up() const {
  if (!socket_) return true;
  pollfd ended{.fd = socket_->native_handle(), .events = POLLRDHUP, .revents = 0};
  return ::poll(&ended, 1, 0) == 1;
}

bool Connection::output_acknowledged() {
  int bytes = 0;
  return !tcp_ || ::ioctl(native_socket(), TIOCOUTQ, &bytes) != 0 || bytes == 0;
}

void Connection::end_sending() {
  if (tls_ != nullptr) tls_->close();
  ::shutdown(native_socket(), SHUT_WR);
}

void Connection::abort() {
  if (closed()) return;
  const auto self = shared_from_this();  // forget() may drop the last other one
  on_abort();
  if (tls_ != nullptr && out_.empty()) tls_->close();
  out_.clear();
  tls_.reset();
  socket_.reset();  // closes it; waits end with an error
  account(0);
  if (peer_->meter != nullptr) peer_->meter->close();
  io_.forget(*this);
}

Connection::Socket Connection::release() {
  Socket socket(io_.context(), socket_->release());
  socket_.reset();
  account(0);
  return socket;
}

}  // namespace http
