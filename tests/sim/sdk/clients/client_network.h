// The connections between clients and members, below the SDK's connection pool. Each is reliable and ordered until a
// fault delays, silences or resets it.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "sim/sdk/clients/journal.h"
#include "sim/sdk/clients/process.h"

namespace conclave::inline v1::internal {
class Transport;
}

namespace sim::sdk {

// Percentages of the requests.
struct MessageFaults {
  std::uint64_t drop_request = 0;
  std::uint64_t delay_request = 0;
  std::uint64_t drop_response = 0;
  std::uint64_t delay_response = 0;
  bool spare_leases = false;  // keeps the sessions alive, so that late requests find their leases
  Time delay_max = 1s;
};

class ClientNetwork {
 public:
  ClientNetwork(Scheduler& scheduler, Members& members, Journal& journal, std::size_t size, std::uint64_t seed);

  static std::string url(std::size_t member);
  std::shared_ptr<conclave::internal::Transport> transport(Process& process);

  void hold_requests(std::size_t member, bool hold) { ports_[member]->group.paused = hold; }  // while it is frozen
  void cut_a_stream();
  // For scripted scenarios. These silence the connection of the next request of a kind, after `skipped` others.
  void lose_next_request(int skipped = 0) { scripts_.push_back({Kind::kTxn, Loss::kRequest, skipped}); }
  void lose_next_response(int skipped = 0) { scripts_.push_back({Kind::kTxn, Loss::kResponse, skipped}); }
  void deliver_next_request_late(Time delay, int skipped = 0) {
    scripted_delay_ = delay;
    scripts_.push_back({Kind::kTxn, Loss::kLateRequest, skipped});
  }
  void lose_next_read() { scripts_.push_back({Kind::kRange, Loss::kRequest}); }
  void lose_next_read_after_headers() { scripts_.push_back({Kind::kRange, Loss::kResponseBody}); }
  void lose_next_lease_response() { scripts_.push_back({Kind::kLease, Loss::kResponse}); }
  void lose_next_abandonment() { scripts_.push_back({Kind::kAbandon, Loss::kRequest}); }
  void lose_next_login() { scripts_.push_back({Kind::kLogin, Loss::kRequest}); }
  void lose_next_watch() { scripts_.push_back({Kind::kWatch, Loss::kRequest}); }
  void refuse_next_read() { scripts_.push_back({Kind::kRange, Loss::kRefusal}); }  // with an error, as in an election
  Time last_arrival() const { return last_arrival_; }  // of the requests that have been sent
  std::size_t requests() const { return requests_; }   // sent by all clients
  std::size_t streams_opened() const { return streams_opened_; }
  std::size_t received_bytes() const { return received_bytes_; }  // by all clients

  MessageFaults faults;
  Time handshake{};  // added to the setup of each connection
  Time distance{};   // added to each message

 private:
  class Socket;
  class Connection;
  class Dialer;
  class Transport;
  enum class Kind : std::uint8_t { kOther, kRange, kTxn, kLease, kAbandon, kLogin, kWatch };
  enum class Loss : std::uint8_t { kNone, kRequest, kResponse, kResponseBody, kLateRequest, kRefusal };
  struct Script {
    Kind kind;
    Loss loss;
    int skipped = 0;
  };
  struct Port {
    ThreadGroup group;
    std::shared_ptr<Thread> thread;
  };

  static Kind kind_of(std::string_view path, std::string_view body);
  Loss scripted_loss(Kind kind);

  Scheduler& scheduler_;
  Members& members_;
  Journal& journal_;
  Dice dice_;
  std::vector<std::unique_ptr<Port>> ports_;
  std::vector<std::weak_ptr<Socket>> streams_;
  std::uint64_t sockets_ = 0;
  Time last_arrival_{};
  std::size_t requests_ = 0;
  std::size_t streams_opened_ = 0;
  std::size_t received_bytes_ = 0;
  std::vector<Script> scripts_;
  Time scripted_delay_{};
};

}  // namespace sim::sdk
