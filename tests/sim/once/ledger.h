// Records every request of the exactly-once clients with its response, and validates them against the history.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/once.pb.h"
#include "history/watch_check.h"
#include "sim/cluster.h"

namespace sim {

// What the runs exercised.
struct OnceCounts {
  uint64_t applied = 0;
  uint64_t repeats = 0;  // responses with a stored result
  uint64_t incomplete = 0;
  uint64_t abandoned_applied = 0;  // verdicts
  uint64_t abandoned_unapplied = 0;
  uint64_t barred = 0;  // requests that got this error
  uint64_t below_floor = 0;
  uint64_t forgotten = 0;

  OnceCounts& operator+=(const OnceCounts& other);
};

class OnceLedger {
 public:
  // An applied write puts one key under this prefix. The value starts with the number of the request that applied it.
  static constexpr const char* kMarkers = "once/marker/";

  // `evicts`: the table is so small that the cluster may forget a client.
  OnceLedger(Cluster& cluster, bool evicts) : cluster_(cluster), evicts_(evicts) {}

  // Returns the number of the new request. `doomed`: the write fails whenever it is executed.
  size_t add_request(const conclavepb::WriteIdentity& identity, bool abandons, bool doomed);
  void sent(size_t request);
  void responded(size_t request, const conclavepb::WriteResponse& response);
  // `revision` is that of the responding member. True if the error is final: the write will not be applied any more.
  bool failed(size_t request, const Error& error, int64_t revision);
  bool is_forgotten(const Bytes& client) const { return forgotten_at_.contains(client); }

  // `events` is the complete history.
  void check(const history::Events& events);
  const OnceCounts& counts() const { return counts_; }

 private:
  using WriteId = std::pair<Bytes, uint64_t>;  // client and sequence number
  struct Request {
    conclavepb::WriteIdentity identity;
    bool abandons = false;
    bool must_fail = false;  // it was sent after the client was reported as unknown
  };
  struct Write {
    bool may_be_barred = false;
    bool barred = false;                              // a response said that it is never applied
    std::optional<size_t> first_request = {};         // got a response that is not a repeat
    std::optional<conclavepb::WriteResponse> first;   // that response
    std::optional<conclavepb::WriteResponse> stored;  // the response to repeats
  };
  struct Application {
    size_t request = 0;
    int64_t revision = 0;
  };

  WriteId write_of(size_t request) const;
  void fault(const WriteId& write, const std::string& text);
  std::map<WriteId, Application> check_order(const history::Events& events);
  void check_write(const WriteId& id, const Write& write, const Application* applied);

  Cluster& cluster_;
  const bool evicts_;
  std::vector<Request> requests_;
  std::map<WriteId, Write> writes_;
  std::map<Bytes, uint64_t> floors_sent_;
  std::map<Bytes, int64_t> forgotten_at_;  // no write of the client is applied after this revision
  OnceCounts counts_;
};

}  // namespace sim
