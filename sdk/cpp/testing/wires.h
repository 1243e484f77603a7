// The proxies between clients, members and members, all on one thread. Each has a port that stays taken from its making
// to its end and refuses connections while it is shut. Also runs what must belong to a thread that lives as long as the
// cluster.
#pragma once

#include <netinet/in.h>

#include <cstdint>
#include <functional>
#include <list>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "reserved_port.h"

namespace conclave::testing {

constexpr int kClient = -1;  // who dials, where it is no member

class Wires {
 public:
  // `who` names the member that owns the local socket with this port, dialled to the second one, or kClient. It runs on
  // the thread, for connections to doors between members only.
  // `filter` also runs there, and may change each piece that was read. False closes the connection.
  using Filter = std::function<bool(std::string& piece, bool is_request, int server_socket)>;
  explicit Wires(std::function<int(std::uint16_t from, std::uint16_t to)> who, Filter filter = nullptr);
  ~Wires();  // all connections are closed
  Wires(const Wires&) = delete;
  Wires& operator=(const Wires&) = delete;

  // Runs it on the thread and waits for its end.
  void run(const std::function<void()>& task);

  // A new door, shut, to a member; its number. Never fails but for want of descriptors, which ends the program.
  int add(int member, bool for_members);
  std::uint16_t port(int door);
  void open(int door, std::uint16_t to);  // connections go to that port of 127.0.0.1 from now on
  void shut(int door);                    // new ones are refused; those that are there live as long as their ends do
  // The member's program has ended: its connections do before this returns, after what it said last.
  void hang_up(int member);

  void stall(int door, bool on);  // while it is on, the kernel does not establish new connections
  void black_hole(int member);    // new client connections carry nothing
  void silence(int member);       // neither do the open ones, permanently
  void cut(int member);           // what is said between it and other members waits
  void heal();
  int connections(int door);  // ever accepted
  int open_connections();

 private:
  struct Door {
    int member = 0;
    bool for_members = false;
    int reserved = -1;  // bound and never listening: keeps the port
    int listening = -1;
    std::uint16_t port = 0;
    std::uint16_t to = 0;
    int accepted = 0;
    int backlog_filler = -1;  // a connection, while the door is stalled
  };
  struct Connection {
    int ends[2] = {-1, -1};  // the one that dialled, the server
    std::string waiting[2];  // read from that end, not yet written to the other; no more is read before it is
    int from = kClient;
    int to = 0;
    bool dead = false;
  };

  void work();
  void take_tasks();
  void accept(Door& door);
  bool held(const Connection& connection) const;
  short wanted(const Connection& connection, int end) const;
  bool forward(Connection& connection, int end, short events) const;
  static bool flush(Connection& connection, int end);
  static void close(Connection& connection);

  const std::function<int(std::uint16_t, std::uint16_t)> who_;
  const Filter filter_;
  int wake_ = -1;
  std::mutex mutex_;  // of tasks_ and stop_; all else belongs to the thread
  std::vector<std::function<void()>> tasks_;
  bool stop_ = false;
  std::vector<Door> doors_;
  std::list<Connection> connections_;
  std::vector<bool> holes_;
  std::vector<bool> cuts_;
  std::thread thread_;
};

}  // namespace conclave::testing
