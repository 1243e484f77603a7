// Clients that write with identities. They keep several writes open, repeat them through any member, give them up, and
// leave copies behind that arrive late. OnceLedger checks the results.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <vector>

#include "api/entry.pb.h"
#include "sim/cluster.h"
#include "sim/once/ledger.h"

namespace sim {

class OnceClients {
 public:
  static constexpr const char* kPrefix = "once/";  // of all their keys

  // `evicts`: see OnceLedger.
  OnceClients(Cluster& cluster, bool evicts) : cluster_(cluster), ledger_(cluster, evicts), clients_(kClients) {}

  // Perhaps sends a request. Call it between steps.
  void act();
  // For the end of a run: sends the late copies, and abandons the open writes. True once all of them have an outcome.
  bool settle();
  OnceLedger& ledger() { return ledger_; }

 private:
  static constexpr size_t kClients = 3;
  static constexpr size_t kOpenMax = 4;  // writes of one client
  static constexpr size_t kLateMax = 12;

  struct Open {
    conclavepb::Entry command;
    bool doomed = false;
    bool given_up = false;
  };
  struct Client {
    Bytes id;  // empty until it is registered
    uint64_t next_sequence = 1;
    std::map<uint64_t, Open> open;
  };
  struct Request {
    size_t client = 0;
    size_t number = 0;  // in the ledger
    conclavepb::Entry command;
  };

  std::optional<size_t> some_member();
  void register_client(size_t client);
  void begin_write(size_t client);
  void continue_write(size_t client);
  Open choose_write(size_t client);
  Request request_for(size_t client, uint64_t sequence, bool abandons);
  void send(Request request);
  void send_late_copy();

  Cluster& cluster_;
  OnceLedger ledger_;
  std::vector<Client> clients_;
  std::vector<Request> late_;
  std::chrono::nanoseconds next_round_{};  // of settle()
};

}  // namespace sim
