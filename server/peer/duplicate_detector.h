// Notices that two live processes use one member ID, as when a copy of a data directory runs beside the original.
//
// After a restart, the old process is silent, except for the few handshakes and pings that were in flight. Two live
// processes keep alternating. Not thread-safe.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "peer/hello.h"

namespace peer {

class DuplicateDetector {
 public:
  using Time = std::chrono::steady_clock::time_point;

  // Notes a handshake or ping of the process that sent `hello`. If it keeps alternating with another process of the
  // same member, returns that one's address.
  std::optional<std::string> note(const Hello& hello, const std::string& address, Time now);
  // Forgets the members that have been silent for a long time.
  void expire(Time now);

 private:
  struct Process {
    uint64_t id = 0;
    std::vector<std::string> urls;  // distinguish the processes of releases that send no ID
    std::string address;
  };
  struct History {
    std::vector<Process> processes;  // the most recently active one last
    int alternations = 0;
    Time alternated_at;
    Time active_at;
  };
  std::map<uint64_t, History> members_;
};

}  // namespace peer
