// Converts between the flat operations of tests/history and the requests and responses of the KV service.
#pragma once

#include "api/entry.pb.h"
#include "api/rpc.pb.h"
#include "base/memory_disk.h"
#include "history/history.h"

namespace sim {

// For an operation of one request without compares.
etcdserverpb::RangeRequest range_of(const history::Operation& operation);
conclavepb::Entry command_of(const history::Operation& operation);

// A transaction with the meaning of `operation` and a random shape: compares spread over nested levels, requests
// wrapped in nested transactions, empty transactions between them. The checkers judge every shape as the flat
// operation.
etcdserverpb::TxnRequest txn_of(const history::Operation& operation, SeededRandom& random);

// Records the response in `operation`. False if it does not match the request.
bool record_response(const google::protobuf::Message& response, history::Operation& operation);

struct TxnCounts {
  uint64_t all = 0;
  uint64_t empty = 0;
  uint64_t compare_only = 0;
  uint64_t read_only = 0;  // with at least one range
  uint64_t nested = 0;     // of any kind

  void count(const history::Operation& operation, const etcdserverpb::TxnRequest& request);
  TxnCounts& operator+=(const TxnCounts& other);
};

}  // namespace sim
