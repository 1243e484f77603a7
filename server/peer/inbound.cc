#include "peer/inbound.h"

#include <boost/asio/post.hpp>

#include "base/check.h"
#include "base/log.h"
#include "base/text.h"
#include "peer/door.h"
#include "peer/link.h"

namespace peer {

namespace asio = boost::asio;

Inbound::Inbound(Core& core, Door& door, std::shared_ptr<Stream> stream)
    : core_(core),
      door_(door),
      stream_(std::move(stream)),
      remote_(stream_->remote_text()),
      since_(core.timing.now()) {}

template <class Next>
auto Inbound::step(Next next) {
  return [self = shared_from_this(), next](const ErrorCode& error, size_t bytes = 0) {
    if (self->phase_ == Phase::kClosed) return;
    next(*self, error, bytes);
  };
}

void Inbound::start(const Listener::Socket& listener) {
  accepts_plain_ = listener.plain;
  accepts_tls_ = listener.tls;
  stream_->set_options(kSilenceMax);
  peek();
}

void Inbound::start_reverse() {
  reverse_ = true;
  stream_->set_options(kSilenceMax);
  read_hello();
}

// --- Who is there?

// Nothing is read yet, so that a tool's connection can be given away whole.
void Inbound::peek() {
  stream_->peek(first_byte_, step([](Inbound& self, const ErrorCode& error, size_t) {
                  if (error) return self.close();  // a probe of the port that only connects
                  if (!self.close_if_rejected()) self.sort_out();
                }));
}

void Inbound::sort_out() {
  constexpr char kTlsHandshake = 0x16;
  const bool hello = static_cast<uint8_t>(first_byte_) == kMagicFirst;
  const bool letter = first_byte_ >= 'A' && first_byte_ <= 'Z';
  if (first_byte_ == kTlsHandshake && !secure()) {
    if (accepts_tls_) return start_tls();
    return drop("the remote side uses TLS, but this address is not listed with https or unixs in --listen-peer-urls");
  }
  if (!hello && !letter) return drop("the remote side uses an unknown protocol");
  if (!secure() && !accepts_plain_) {
    if (letter) return answer_tool("400 Bad Request", "Client sent an HTTP request to an HTTPS server.\n");
    return drop("the remote side does not use TLS; correct this member's peer URL with `member update`");
  }
  if (hello) return read_hello();
  if (!core_.options.take_http) {
    return answer_tool("404 Not Found",
                       "404: this port is for the cluster's members; clients use --advertise-client-urls\n");
  }
  auto [socket, tls] = stream_->release();
  close();
  if (socket >= 0) core_.options.take_http(socket, std::move(tls));
}

void Inbound::start_tls() {
  stream_->handshake(core_.options.tls->accept(stream_->socket().native_handle()),
                     step([](Inbound& self, const ErrorCode& error, size_t) {
                       if (error) return self.drop("TLS handshake failed: " + self.stream_->describe(error));
                       self.check_address();
                     }));
}

void Inbound::check_address() {
  const X509* const certificate = stream_->tls()->verified_certificate();
  if (certificate == nullptr || !core_.options.check_peer_address || remote_ == "unix") return peek();
  const std::string address = stream_->remote_address();
  if (address.empty()) return close();
  core_.address_check.check(http::alternative_names(*certificate), address,
                            [weak = weak_from_this()](const Status& matched) {
                              const auto self = weak.lock();
                              if (self == nullptr || self->phase_ == Phase::kClosed) return;
                              if (!matched) return self->drop(matched.error().message);
                              self->peek();
                            });
}

bool Inbound::close_if_rejected() {
  if (!secure()) return false;
  const auto& rejection = stream_->tls()->recheck();
  if (!rejection) return false;
  if (admitted()) {
    broken(rejection->reason);
  } else {
    drop(rejection->reason);
  }
  return true;
}

void Inbound::answer_tool(std::string_view status, std::string_view text) {
  Bytes words = "HTTP/1.1 ";
  words.append(status).append("\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\nContent-Length: ");
  words.append(std::to_string(text.size())).append("\r\n\r\n").append(text);
  say(std::move(words), /*and_close=*/true);
}

void Inbound::read_hello() {
  preamble_.resize(kPreambleBytes);
  stream_->read_exactly(asio::buffer(preamble_), step([](Inbound& self, const ErrorCode& error, size_t) {
                          if (error && self.reverse_) return self.close();  // the peer no longer needs it
                          if (error) return self.drop("incomplete handshake");
                          const auto preamble = parse_preamble(as_bytes(self.preamble_), Side::kHello);
                          if (!preamble) return self.drop(preamble.error().message);
                          self.body_.resize(preamble->body_bytes);
                          self.stream_->read_exactly(asio::buffer(self.body_),
                                                     self.step([](Inbound& self, const ErrorCode& error, size_t) {
                                                       if (error) return self.drop("incomplete handshake");
                                                       if (!self.close_if_rejected()) self.judge();
                                                     }));
                        }));
}

Answer Inbound::own_answer() const { return {.cluster = core_.options.cluster_id, .member = core_.options.member_id}; }

void Inbound::judge() {
  Answer answer = own_answer();
  const auto hello = parse_hello(as_bytes(preamble_), as_bytes(body_));
  if (!hello && hello.error().code == Code::kDataLoss) return drop(hello.error().message);
  if (!hello) {
    answer.verdict = hello.error().code == Code::kUnimplemented ? Verdict::kTooNew : Verdict::kNotUnderstood;
    answer.text = hello.error().message;
  } else {
    hello_ = *hello;
    answer = judge(hello_);
  }
  if (answer.verdict == Verdict::kAccepted && hello_.is_question()) return describe_cluster();
  if (answer.verdict == Verdict::kAccepted && hello_.kind == Hello::Kind::kReverse) return pass_to_link();
  if (answer.verdict == Verdict::kAccepted) {
    phase_ = Phase::kFrames;
    since_ = core_.timing.now();
    request_reverse_after_ = since_ + core_.timing.tick;
    meters_ = &core_.meters.of(peer());
    parser_.emplace(lane(), core_.limits(lane()).frame_bytes_max);
    in_.resize(kReadBytes);
    check_for_duplicate();
    door_.let_in(*this);
    return say(encode(answer), /*and_close=*/false);
  }
  if (answer.verdict != Verdict::kAccepted &&
      core_.log_limit.due(since_, "refuse " + std::to_string(static_cast<int>(answer.verdict)))) {
    log_warn("refused a connection to the peer port",
             {{"from", remote_}, {"sender", hex_text(hello_.sender)}, {"reason", answer.text}});
  }
  say(encode(answer), /*and_close=*/true);
}

Answer Inbound::judge(const Hello& hello) const {
  Answer answer = own_answer();
  const auto refuse = [&](Verdict verdict, std::string why) {
    answer.verdict = verdict;
    answer.text = std::move(why);
    return answer;
  };
  if (hello.is_question()) return answer;
  if (hello.cluster != answer.cluster) {
    return refuse(Verdict::kWrongCluster, "the sender belongs to cluster " + hex_text(hello.cluster) +
                                              ", this is cluster " + hex_text(answer.cluster));
  }
  if (hello.addressee != answer.member) {
    return refuse(Verdict::kWrongMember, "the sender expects member " + hex_text(hello.addressee) +
                                             ", this is member " + hex_text(answer.member));
  }
  switch (core_.roster.of(hello.sender, hello.folder_id)) {
    case Roster::Standing::kPeer:
      core_.on_peer(hello);
      return answer;
    case Roster::Standing::kOtherFolder:
      return refuse(Verdict::kOtherFolder, "the sender was bootstrapped with a different data directory");
    case Roster::Standing::kRemoved:
      return refuse(Verdict::kRemoved, "the sender was removed from the cluster");
    case Roster::Standing::kStranger:
      if (core_.on_stranger(hello)) return answer;
  }
  return refuse(Verdict::kUnknownSender, "the sender is not a known member");
}

// Without TLS, two processes displace each other's connection, so their handshakes alternate. With TLS, both
// connections stay open, so their pings alternate.
void Inbound::check_for_duplicate() {
  if (lane() != Network::Lane::kControl) return;
  const TimePoint now = core_.timing.now();
  const auto other = core_.duplicates.note(hello_, remote_, now);
  if (!other) return;
  meters_->duplicates.add();
  if (!core_.log_limit.due(now, "duplicate " + hex_text(peer()))) return;
  log_error(
      "two processes are using one member ID, which can lose acknowledged writes; stop both, then replace the member",
      {{"peer", hex_text(peer())}, {"from", remote_}, {"other", *other}});
}

// The answer may come on another thread, and when this connection or the network is gone.
void Inbound::describe_cluster() {
  phase_ = Phase::kAsked;
  since_ = core_.timing.now();
  const auto question = hello_.kind == Hello::Kind::kAsk ? Network::Question::kMembers : Network::Question::kLocalView;
  core_.receiver->describe_cluster(question, [&io = core_.io, weak = weak_from_this()](Bytes description) {
    asio::post(io, [weak, description = std::move(description)]() mutable {
      if (const auto self = weak.lock()) self->say_cluster(std::move(description));
    });
  });
}

void Inbound::say_cluster(Bytes description) {
  if (phase_ != Phase::kAsked) return;
  Answer answer = own_answer();
  answer.text = std::move(description);
  say(encode(answer), /*and_close=*/true);
}

// --- Words

void Inbound::say(Bytes words, bool and_close) {
  out_ = std::move(words);
  writing_ = true;
  if (and_close) {
    phase_ = Phase::kGoodbye;
    since_ = core_.timing.now();
    in_.resize(kHelloBodyBytesMax);
  }
  stream_->write_all(asio::buffer(out_), step([and_close](Inbound& self, const ErrorCode& error, size_t) {
                       if (error) return self.close();
                       self.writing_ = false;
                       if (!and_close) return self.read_frames();
                       self.stream_->shutdown_send();
                       self.read_until_closed();
                     }));
}

// Closing with unread bytes at hand would reset the connection, and the words would be lost.
void Inbound::read_until_closed() {
  stream_->read_some(asio::buffer(in_), step([](Inbound& self, const ErrorCode& error, size_t bytes) {
                       self.thrown_away_ += bytes;
                       if (error || self.thrown_away_ > kProbeBytesMax) return self.close();
                       self.read_until_closed();
                     }));
}

// --- Frames

void Inbound::read_frames() {
  stream_->read_some(asio::buffer(in_), step([](Inbound& self, const ErrorCode& error, size_t bytes) {
                       if (error == asio::error::eof && !self.parser_->inside()) return self.close();
                       if (error) return self.broken(self.stream_->describe(error));
                       if (self.close_if_rejected()) return;
                       self.since_ = self.core_.timing.now();
                       const auto fed = self.parser_->feed(as_bytes({self.in_.data(), bytes}), self);
                       if (!fed) return self.broken(fed.error().message);
                       self.read_frames();
                     }));
}

void Inbound::on_data(Bytes frame) {
  meters_->received_bytes.add(static_cast<double>(frame.size() + kFrameHeaderBytes));
  core_.receiver->on_frame(peer(), lane(), std::move(frame));
}

void Inbound::on_ping(uint64_t token) {
  check_for_duplicate();
  pong_ = token;
  write_pending();
}

void Inbound::write_pending() {
  if (writing_) return;
  out_.clear();
  const auto append = [this](FrameType type, uint64_t token) {
    Bytes body;
    append_integer(body, token);
    append_header(out_, type, lane(), as_bytes(body));
    out_ += body;
  };
  if (const auto token = std::exchange(pong_, std::nullopt)) append(FrameType::kPong, *token);
  if (std::exchange(reverse_request_due_, false)) append(FrameType::kReverseRequest, 0);
  if (out_.empty()) return;
  writing_ = true;
  stream_->write_all(asio::buffer(out_), step([](Inbound& self, const ErrorCode& error, size_t) {
                       if (error) return;  // the pending read reports it
                       self.writing_ = false;
                       self.write_pending();
                     }));
}

// --- Reverse connections (link_reverse.cc)

// The link first gets at least one tick to connect by itself.
void Inbound::request_reverse_if_needed(TimePoint now) {
  const auto link = core_.find_link(peer(), lane());
  if (link == nullptr || !link->accepts_reverse(*stream_)) {
    request_reverse_after_ = now + 2 * core_.timing.tick;
  } else if (now >= request_reverse_after_) {
    request_reverse_after_ = now + kBackOffMax;
    reverse_request_due_ = true;
    write_pending();
  }
}

void Inbound::pass_to_link() {
  out_ = encode(own_answer());
  stream_->write_all(asio::buffer(out_), step([](Inbound& self, const ErrorCode& error, size_t) {
                       const auto link = self.core_.find_link(self.peer(), self.lane());
                       if (error || link == nullptr || !link->accepts_reverse(*self.stream_)) return self.close();
                       self.phase_ = Phase::kClosed;
                       self.door_.forget(self);
                       link->use_reverse(self.stream_);
                     }));
}

// --- The end

void Inbound::tick(TimePoint now) {
  if (admitted()) request_reverse_if_needed(now);
  const bool stranger = phase_ == Phase::kHello || phase_ == Phase::kAsked;
  const Milliseconds patience = stranger ? core_.options.hello_timeout
                                : phase_ == Phase::kGoodbye
                                    ? kGoodbyeTimeout
                                    : std::max(kSilenceMax, 10 * core_.options.election_timeout);
  if (phase_ == Phase::kClosed || close_if_rejected() || now - since_ < patience) return;
  if (phase_ == Phase::kHello) return drop("timed out waiting for the handshake");
  if (phase_ == Phase::kAsked) return say_cluster({});
  if (phase_ == Phase::kFrames) return broken("idle timeout: no data or ping received");
  close();
}

void Inbound::drop(const std::string& why) {
  // The key leaves out quoted names, which the remote side chooses.
  if (core_.log_limit.due(core_.timing.now(), "stranger " + why.substr(0, why.find('"')))) {
    log_warn("dropped a connection to the peer port", {{"from", remote_}, {"reason", why}});
  }
  close();
}

void Inbound::broken(const std::string& why) {
  meters_->received_failures.add();
  log_warn("lost an inbound peer connection",
           {{"peer", hex_text(peer())}, {"lane", lane_name(lane())}, {"from", remote_}, {"reason", why}});
  close();
}

void Inbound::close() {
  if (phase_ == Phase::kClosed) return;
  const bool control = admitted() && lane() == Network::Lane::kControl;
  const auto self = shared_from_this();
  phase_ = Phase::kClosed;
  stream_->close();
  door_.forget(*this);
  if (control) core_.on_control_closed(peer());
}

}  // namespace peer
