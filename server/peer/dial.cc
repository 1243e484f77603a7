#include "peer/dial.h"

#include <algorithm>
#include <boost/asio/local/stream_protocol.hpp>
#include <boost/asio/post.hpp>

#include "peer/limits.h"

namespace peer {

namespace asio = boost::asio;

std::shared_ptr<Dial> Dial::start(asio::io_context& io, Resolver& resolver, DialOptions options, Done done) {
  auto dial = std::make_shared<Dial>(io, resolver, std::move(options), std::move(done));
  asio::post(io, [dial] { dial->begin(); });
  return dial;
}

Dial::Dial(asio::io_context& io, Resolver& resolver, DialOptions options, Done done)
    : io_(io), resolver_(resolver), options_(std::move(options)), done_(std::move(done)), timer_(io) {}

template <class Next>
auto Dial::step(const char* what, Next next) {
  return [self = shared_from_this(), attempt = attempt_, what, next](const ErrorCode& error, size_t = 0) {
    if (!self->done_ || self->attempt_ != attempt) return;
    if (error) {
      self->connect_next({Code::kUnavailable, std::string(what) + ": " + self->stream_->describe(error)});
    } else {
      next(*self);
    }
  };
}

void Dial::begin() {
  if (!done_) return;
  if (options_.established) {
    stream_ = std::move(options_.established);
    arm(options_.timeout, "timed out waiting for a response");
    return say_hello();
  }
  auto address = parse_url(options_.url);
  if (!address) return finish(fail(std::move(address.error())));
  address_ = *address;
  if (address_.secure && options_.tls == nullptr) {
    return finish(fail(Code::kFailedPrecondition,
                       "the URL requires TLS; start this member with --peer-trusted-ca-file, --peer-cert-file and "
                       "--peer-key-file, or with --peer-auto-tls"));
  }
  if (!address_.path.empty()) {
    endpoints_.emplace_back(asio::local::stream_protocol::endpoint(address_.path));
    return connect_next({});
  }
  // An empty name would turn off the check of the certificate.
  if (address_.host.empty()) return finish(fail(Code::kInvalidArgument, "the URL has no host"));
  ErrorCode error;
  const auto numeric = asio::ip::make_address(address->host, error);
  if (!error) {
    const auto port = static_cast<uint16_t>(std::stoul(address->port));
    return resolved(Resolver::Endpoints{Tcp::endpoint(numeric, port)});
  }
  timer_.expires_after(resolver_.last_known(address_).empty() ? kResolveTimeout : kResolveAgainTimeout);
  timer_.async_wait([self = shared_from_this(), attempt = attempt_](const ErrorCode& cancelled) {
    if (cancelled || !self->done_ || self->attempt_ != attempt) return;
    self->resolved(fail(Code::kUnavailable, "the DNS lookup of " + self->address_.host + " timed out"));
  });
  resolver_.resolve(*address, [self = shared_from_this(), attempt = attempt_](const auto& endpoints) {
    if (self->done_ && self->attempt_ == attempt) self->resolved(endpoints);
  });
}

void Dial::resolved(const Result<Resolver::Endpoints>& endpoints) {
  const Resolver::Endpoints usable = endpoints ? *endpoints : resolver_.last_known(address_);
  if (!endpoints) {
    if (usable.empty()) return finish(fail(endpoints.error()));
    dns_failure_ = endpoints.error().message;
  }
  endpoints_.assign(usable.begin(), usable.end());
  connect_next({Code::kUnavailable, "the host name has no address"});
}

void Dial::connect_next(Error last) {
  ++attempt_;
  close_stream();
  if (next_ == endpoints_.size()) return finish(fail(std::move(last)));
  arm(options_.timeout, "timed out waiting for a response");
  stream_ = std::make_shared<Stream>(Stream::Protocol::socket(io_));
  stream_->socket().async_connect(endpoints_[next_++], step("cannot connect", [](Dial& self) { self.connected(); }));
}

void Dial::connected() {
  stream_->set_options(options_.timeout);
  if (!address_.secure) return say_hello();
  arm(std::max(options_.timeout, kTlsDialTimeoutMin), "timed out waiting for the TLS handshake or a response");
  stream_->handshake(options_.tls->connect(stream_->socket().native_handle(), address_.host),
                     step("TLS handshake failed", [](Dial& self) { self.say_hello(); }));
}

void Dial::say_hello() {
  out_ = encode(options_.hello);
  preamble_.resize(kPreambleBytes);
  // A write error is left to the read, which also finds a TLS alert that explains it.
  stream_->write_all(asio::buffer(out_), [self = shared_from_this(), attempt = attempt_](const ErrorCode&, size_t) {
    if (!self->done_ || self->attempt_ != attempt) return;
    self->stream_->read_exactly(asio::buffer(self->preamble_),
                                self->step("no response", [](Dial& self) { self.read_body(); }));
  });
}

void Dial::read_body() {
  const auto preamble = parse_preamble(as_bytes(preamble_), Side::kAnswer);
  if (!preamble) return connect_next(preamble.error());
  body_.resize(preamble->body_bytes);
  stream_->read_exactly(asio::buffer(body_), step("incomplete response", [](Dial& self) { self.answered(); }));
}

void Dial::answered() {
  auto answer = parse_answer(as_bytes(preamble_), as_bytes(body_));
  if (!answer) return connect_next(std::move(answer.error()));
  const std::string remote = stream_->remote_text();
  finish(Dialed{.stream = std::move(stream_), .answer = std::move(*answer), .remote = remote});
}

void Dial::arm(std::chrono::milliseconds timeout, const char* what) {
  timer_.expires_after(timeout);
  timer_.async_wait([self = shared_from_this(), attempt = attempt_, what](const ErrorCode& error) {
    if (error || !self->done_ || self->attempt_ != attempt) return;
    self->connect_next({Code::kUnavailable, what});
  });
}

void Dial::close_stream() {
  if (stream_) stream_->close();
  stream_.reset();
}

void Dial::finish(Result<Dialed> result) {
  timer_.cancel();
  close_stream();
  if (!result && !dns_failure_.empty()) result.error().message += " (at the last known address: " + dns_failure_ + ")";
  const Done done = std::exchange(done_, nullptr);
  done(std::move(result));
}

void Dial::cancel() {
  done_ = nullptr;
  timer_.cancel();
  close_stream();
}

}  // namespace peer
