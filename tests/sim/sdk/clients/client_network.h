// The connections between clients and members, below the SDK's connection pool. Each is reliable and ordered until a
// fault delays, silences or resets it.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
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
  // For scripted scenarios. These silence the connection of the next transaction, after `skipped` others.
  void lose_next_request(int skipped = 0) {
    scripted_ = Loss::kRequest;
    skipped_ = skipped;
  }
  void lose_next_read() {
    scripted_path_ = "/v3/kv/range";
    lose_next_request();
  }
  void lose_next_response() { scripted_ = Loss::kResponse; }
  Time last_arrival() const { return last_arrival_; }  // of the requests that have been sent

  MessageFaults faults;

 private:
  class Socket;
  class Connection;
  class Dialer;
  class Transport;
  enum class Loss : std::uint8_t { kNone, kRequest, kResponse };
  struct Port {
    ThreadGroup group;
    std::shared_ptr<Thread> thread;
  };

  Scheduler& scheduler_;
  Members& members_;
  Journal& journal_;
  Dice dice_;
  std::vector<std::unique_ptr<Port>> ports_;
  std::vector<std::weak_ptr<Socket>> streams_;
  std::uint64_t sockets_ = 0;
  Time last_arrival_{};
  Loss scripted_ = Loss::kNone;
  std::string scripted_path_ = "/v3/kv/txn";
  int skipped_ = 0;
};

}  // namespace sim::sdk
