#include "sim/sdk/clients/client_network.h"

#include <algorithm>
#include <utility>

#include "http/dialer.h"
#include "http/exchange.h"

namespace sim::sdk {

namespace internal = conclave::internal;

namespace {

constexpr int kFirstPort = 2379;
constexpr Time kConnectRetry = 1s;

RequestHead head_of(const internal::HttpExchange& exchange) {
  const std::string& target = exchange.request().path;
  RequestHead head{.path = target.substr(0, target.find('?')), .wants_duplex = exchange.lasting()};
  if (head.path != target) head.query = target.substr(head.path.size() + 1);
  for (const auto& [name, value] : exchange.headers()) {
    if (name == "Authorization") head.token = value;
    if (name == "Grpc-Metadata-Hasleader") head.needs_leader = true;
    if (name == "Conclave-Heartbeats") head.wants_heartbeats = true;
  }
  return head;
}

}  // namespace

// Both ends of one TCP connection. The client's end behaves as http/beast/connection.cc.
class ClientNetwork::Socket : public std::enable_shared_from_this<Socket> {
 public:
  Socket(ClientNetwork& network, Process& process, std::size_t member)
      : network_(network),
        members_(network.members_),
        dice_(network.dice_),
        process_(process),
        member_(member),
        number_(++network.sockets_) {}

  void carry(std::shared_ptr<internal::HttpExchange> exchange) {
    const bool open = member_process_ != 0;
    // The client usually notices that the member has closed an idle connection, but not that it has lost power.
    if (open && (closed_ || (member_ended() && !member_silent() && !dice_.one_in(4)))) {
      close();
      return exchange->on_stale();
    }
    if (closed_) return;
    exchange_ = std::move(exchange);
    carried_at_ = members_.now();
    if (open) return begin();
    process_.io().after(network_.handshake + latency(), [self = shared_from_this()] { self->connect(); });
  }

  void finish() {
    if (!exchange_ || !exchange_->sent() || std::exchange(tail_sent_, true)) return;
    if (!exchange_->request().tail.empty()) send(exchange_->request().tail, !exchange_->request().open_ended);
  }

  void send(std::string_view bytes, bool last) {
    if (closed_) return;
    trace("> ", bytes);
    to_member([this, bytes = std::string(bytes), last] {
      if (const auto call = call_.lock()) call->receive(bytes, last);
    });
  }

  void close() {
    if (std::exchange(closed_, true)) return;
    const auto dropped = std::exchange(exchange_, nullptr);
    if (!dropped || !dropped->sent()) return;
    trace("closed", {});
    if (!dropped->lasting()) ++process_.unanswered;
    // Without this delay, the member discards the request.
    if (request_delayed_ && (scripted_ || !dice_.one_in(4))) upstream_at_ += 1s;
    to_member([this] { hang_up(); });
  }

  bool known_open() const { return member_process_ != 0 && !closed_ && (!member_ended() || member_silent()); }
  bool carries_stream() const { return exchange_ && exchange_->lasting(); }

  // From now on, nothing arrives at the client. It may get a reset, perhaps much later.
  void cut() {
    if (!dice_.one_in(3)) to_client({.end = ResponsePart::End::kReset}, dice_.spread(100us, 500ms));
    downstream_cut_ = true;
  }

 private:
  Time latency() { return network_.distance + dice_.spread(50us, 2ms); }
  bool member_ended() const { return members_.process(member_) != member_process_; }
  bool member_silent() const { return members_.reach(member_) == Members::Reach::kSilent; }

  void trace(const char* what, std::string_view bytes) {
    network_.scheduler_.mix(bytes);
    if (!network_.journal_.tracing() || bytes == "\n") return;
    network_.journal_.note(process_.name() + " #" + std::to_string(number_) + " m" + std::to_string(member_) + " " +
                           what + std::string(bytes.substr(0, 1500)));
  }

  bool strikes(std::uint64_t percent, const char* fault) {
    if (percent == 0 || !dice_.percent(percent)) return false;
    network_.journal_.count(std::string("fault: ") + fault);
    trace("fault: ", fault);
    process_.renewals.on_fault(exchange_->request().path, members_.now());
    return true;
  }

  void connect() {
    if (closed_) return;
    if (member_silent() || process_.cut_off) {
      process_.io().after(kConnectRetry, [self = shared_from_this()] { self->connect(); });
      return;
    }
    member_process_ = members_.process(member_);
    if (member_process_ == 0) return broke("cannot connect: Connection refused");
    begin();
  }

  void begin() {
    if (!exchange_->leaving()) return;
    const internal::StreamRequest& request = exchange_->request();
    trace(request.get ? "GET " : "POST ", request.path);
    if (exchange_->lasting()) {
      network_.streams_.push_back(weak_from_this());
      ++network_.streams_opened_;
    }
    if (std::string_view(request.path).ends_with("/batch") && request.head != "{}") network_.journal_.count("batch");
    ++network_.requests_;
    const Kind kind = kind_of(request.path, request.head);
    const Loss loss = network_.scripted_loss(kind);
    if (loss == Loss::kRefusal) return refuse();
    choose_faults(kind, loss);
    tail_sent_ = false;
    RequestHead head = head_of(*exchange_);
    if (head.path.starts_with("/v3/once/") && members_.now() < process_.once_routes_from) head.path = "/v3/hidden";
    to_member([this, head = std::move(head)] { accept(head); });
    send(request.head, request.tail.empty() && !request.open_ended);
    if (exchange_->tail_ready()) finish();
  }

  void refuse() {
    tail_sent_ = true;
    const std::string error = R"({"code":14,"message":"etcdserver: leader changed"})";
    to_client({.status = 503, .bytes = error, .end = ResponsePart::End::kComplete}, {});
  }

  void choose_faults(Kind kind, Loss loss) {
    const MessageFaults& faults = network_.faults;
    request_delayed_ = drop_response_ = false;
    response_delay_ = {};
    if (loss != Loss::kNone) {
      if (loss == Loss::kResponseBody) to_client({.status = internal::kHttpOk}, {});
      scripted_ = downstream_cut_ = true;
      upstream_cut_ = loss == Loss::kRequest;
      request_delayed_ = loss == Loss::kLateRequest;
      if (request_delayed_) upstream_at_ = members_.now() + network_.scripted_delay_;
      return;
    }
    if (kind == Kind::kAbandon) network_.journal_.count("write abandoned");
    if (faults.spare_leases && kind == Kind::kLease) return;
    if (strikes(faults.drop_request, "request dropped")) {
      upstream_cut_ = true;
      return cut();
    }
    if (strikes(faults.delay_request, "request delayed")) {
      request_delayed_ = true;
      upstream_at_ = std::max(upstream_at_, members_.now() + dice_.spread(10ms, faults.delay_max));
      if (dice_.one_in(2)) cut();  // as a proxy that drops the client's connection and still forwards the request
    }
    drop_response_ = strikes(faults.drop_response, "response dropped");
    if (strikes(faults.delay_response, "response delayed")) response_delay_ = dice_.spread(10ms, faults.delay_max);
  }

  void to_member(Work work) {
    if (process_.cut_off) upstream_cut_ = downstream_cut_ = true;
    if (upstream_cut_) return;
    upstream_at_ = std::max(upstream_at_, members_.now() + latency());
    network_.last_arrival_ = std::max(network_.last_arrival_, request_delayed_ ? upstream_at_ : Time());
    network_.ports_[member_]->thread->at(upstream_at_, [self = shared_from_this(), work = std::move(work)] {
      if (!self->member_ended()) return work();
      if (!self->member_silent()) self->to_client({.end = ResponsePart::End::kReset}, {});
    });
  }

  void accept(const RequestHead& head) {
    if (closed_) network_.journal_.count("request arrived after the client gave up");
    if (request_delayed_) trace("arrives late", {});
    call_ = members_.accept(member_, head, [self = shared_from_this()](ResponsePart part) {
      if (std::exchange(self->drop_response_, false)) self->cut();
      self->to_client(std::move(part), std::exchange(self->response_delay_, {}));
    });
  }

  void hang_up() {
    if (const auto call = call_.lock()) call->hang_up();
  }

  void to_client(ResponsePart part, Time delay) {
    if (process_.cut_off) upstream_cut_ = downstream_cut_ = true;
    if (downstream_cut_ || closed_) return;
    downstream_at_ = std::max(downstream_at_, members_.now() + latency() + delay);
    process_.io().at(downstream_at_, [self = shared_from_this(), part = std::move(part)] { self->read(part); });
  }

  void read(const ResponsePart& part) {
    if (part.end == ResponsePart::End::kReset) return broke("the member closed the connection");
    const auto exchange = exchange_;
    if (!exchange) return;
    trace("< ", part.bytes);
    network_.received_bytes_ += part.bytes.size();
    if (!exchange->lasting()) count_situations(part.bytes);
    if (!exchange->lasting()) response_ += part.bytes;
    if (part.status != 0) {
      status_ = part.status;
      if (part.duplex && exchange->request().open_ended) network_.journal_.count("duplex stream");
      exchange->on_headers(part.status, part.duplex);
    }
    const std::string_view bytes = part.bytes;
    const std::size_t split = bytes.size() > 1 && dice_.one_in(8) ? 1 + dice_.below(bytes.size() - 1) : 0;
    if (split > 0) exchange->on_piece(bytes.substr(0, split));
    if (!bytes.empty()) exchange->on_piece(bytes.substr(split));
    if (part.end == ResponsePart::End::kNotYet || exchange_ != exchange) return;
    exchange_ = nullptr;
    closed_ = exchange->lasting();
    if (status_ != internal::kHttpOk) ++process_.unanswered;
    process_.renewals.on_response(std::exchange(response_, {}), carried_at_);
    exchange->on_end(status_, {}, !closed_);
  }

  void count_situations(std::string_view response) {
    const auto has = [response](std::string_view text) { return response.find(text) != std::string_view::npos; };
    if (has(R"("repeated":true)")) network_.journal_.count("stored response repeated");
    if (has(R"("incomplete":true)")) network_.journal_.count("incomplete response");
    if (!has("unknown client ID")) return;
    network_.journal_.count("client forgotten");
    ++process_.forgotten;
  }

  void broke(const std::string& why) {
    const auto exchange = exchange_;
    close();
    if (exchange) exchange->on_end(0, why);
  }

  ClientNetwork& network_;
  Members& members_;
  Dice& dice_;
  Process& process_;
  const std::size_t member_;
  const std::uint64_t number_;
  std::uint64_t member_process_ = 0;                  // zero until it is connected
  std::shared_ptr<internal::HttpExchange> exchange_;  // null while it is idle
  std::weak_ptr<MemberCall> call_;
  Time carried_at_{};  // when the SDK passed the request to this connection
  std::string response_;
  int status_ = 0;
  bool closed_ = false;
  bool tail_sent_ = false;

  Time upstream_at_{};  // when the last bytes arrive at the member
  Time downstream_at_{};
  bool upstream_cut_ = false;
  bool downstream_cut_ = false;
  bool scripted_ = false;
  bool request_delayed_ = false;
  bool drop_response_ = false;
  Time response_delay_{};
};

// Closes the socket, which the member's side and queued work keep alive.
class ClientNetwork::Connection final : public internal::HttpConnection {
 public:
  explicit Connection(std::shared_ptr<Socket> socket) : socket_(std::move(socket)) {}
  ~Connection() override { socket_->close(); }

  void carry(std::shared_ptr<internal::HttpExchange> exchange) override { socket_->carry(std::move(exchange)); }
  void finish() override { socket_->finish(); }
  void send(std::string_view bytes) override { socket_->send(bytes, false); }
  bool known_open() override { return socket_->known_open(); }
  void close() override { socket_->close(); }

 private:
  const std::shared_ptr<Socket> socket_;
};

class ClientNetwork::Dialer final : public internal::Dialer {
 public:
  Dialer(ClientNetwork& network, Process& process, std::size_t member)
      : network_(network), process_(process), member_(member) {
    process.endpoints.insert(member);
  }

  std::shared_ptr<internal::HttpConnection> dial() override {
    return std::make_shared<Connection>(std::make_shared<Socket>(network_, process_, member_));
  }

 private:
  ClientNetwork& network_;
  Process& process_;
  const std::size_t member_;
};

class ClientNetwork::Transport final : public internal::Transport {
 public:
  Transport(ClientNetwork& network, Process& process) : network_(network), process_(process) {}

  std::shared_ptr<internal::Member> member(const std::string& url, internal::Credentials credentials) override {
    return internal::make_member(url, std::move(credentials), [this](const internal::Target& target) {
      return std::make_unique<Dialer>(network_, process_, static_cast<std::size_t>(target.port - kFirstPort));
    });
  }
  bool backlogged() override { return false; }

 private:
  ClientNetwork& network_;
  Process& process_;
};

ClientNetwork::ClientNetwork(Scheduler& scheduler, Members& members, Journal& journal, std::size_t size,
                             std::uint64_t seed)
    : scheduler_(scheduler), members_(members), journal_(journal), dice_(seed) {
  for (std::size_t i = 0; i < size; ++i) {
    Port& port = *ports_.emplace_back(std::make_unique<Port>());
    port.thread = scheduler.start_thread(port.group);
  }
}

// The address is numeric, so that the SDK starts no thread to resolve it. Nothing connects to it.
std::string ClientNetwork::url(std::size_t member) {
  return "http://127.0.0.1:" + std::to_string(kFirstPort + static_cast<int>(member));
}

std::shared_ptr<internal::Transport> ClientNetwork::transport(Process& process) {
  return std::make_shared<Transport>(*this, process);
}

ClientNetwork::Kind ClientNetwork::kind_of(std::string_view path, std::string_view body) {
  if (path == "/v3/once/write") {
    if (body.find(R"(,"request_lease_)") != std::string_view::npos) return Kind::kLease;
    return body.find(R"(,"request_txn")") != std::string_view::npos ? Kind::kTxn : Kind::kOther;
  }
  if (path == "/v3/kv/txn") return Kind::kTxn;
  if (path == "/v3/kv/range") return Kind::kRange;
  if (path == "/v3/once/abandon") return Kind::kAbandon;
  if (path == "/v3/auth/authenticate") return Kind::kLogin;
  if (path == "/v3/watch") return Kind::kWatch;
  return path.starts_with("/v3/lease/") ? Kind::kLease : Kind::kOther;
}

ClientNetwork::Loss ClientNetwork::scripted_loss(Kind kind) {
  const auto script = std::ranges::find(scripts_, kind, &Script::kind);
  if (script == scripts_.end() || script->skipped-- > 0) return Loss::kNone;
  const Loss loss = script->loss;
  scripts_.erase(script);
  return loss;
}

void ClientNetwork::cut_a_stream() {
  std::erase_if(streams_, [](const auto& stream) { return stream.expired() || !stream.lock()->carries_stream(); });
  if (streams_.empty()) return;
  streams_[dice_.below(streams_.size())].lock()->cut();
}

}  // namespace sim::sdk
