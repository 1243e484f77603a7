// The writes of recipes that must be applied exactly once, behind one interface with two implementations.
//
// A cluster with exactly-once writes gets each as a single request (direct_protocol.cc). For etcd and other clusters,
// src/fallback adds marker keys and receipts, from which it finds the outcome after a lost response. Clients of both
// kinds can share a lock, a queue or a counter.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "lock/fenced_writer.h"
#include "lock/hold.h"

namespace conclave::inline v1::internal {

class ReceiptKeyCache;

// A transaction that requires one key to be as it was seen, and changes that key.
struct Change {
  std::string key;
  Revision modified{};             // of `key` as it was seen; zero: it did not exist
  Revision seen{};                 // the revision of that read
  std::string receipt;             // where the fallback stores receipts. If this is `key`, both protocols rewrite it
  std::vector<Compare> when = {};  // further conditions
  std::vector<Op> then = {};       // changes `key`, unless that is `receipt`
  std::vector<Op> otherwise = {};  // reads what the next attempt needs
};

Txn txn_of(const Change& change);  // without a receipt

struct Changed {
  bool done = false;
  TxnResult result;  // if not done, it starts with the results of `otherwise`
};

struct QueueItem {
  std::string key() const { return queue + "/" + id; }

  std::string queue;
  std::string id;  // random
  std::string value;
  std::shared_ptr<ReceiptKeyCache> receipts;  // for the fallback
};

// Has no state. The arguments must outlive the tasks.
class WriteProtocol {
 public:
  virtual ~WriteProtocol() = default;

  virtual Task<Result<Changed>> change(Core& core, const Change& change, Limit limit) const = 0;
  virtual Task<Status> push(Core& core, const QueueItem& item, Limit limit) const = 0;
  // Creates the key with this lease. kAlreadyExists if it exists.
  virtual Task<Status> create(Core& core, const std::string& key, LeaseId lease, Limit limit) const = 0;
  // Runs `txn`, whose first branch creates the key of `own`, so that no late copy creates it again. It may take the
  // second branch although its compares hold.
  virtual Task<Result<TxnResult>> create_once(Hold& own, const Txn& txn, Limit limit) const = 0;
  virtual std::unique_ptr<FencedWriter> writer(const Holds& holds) const = 0;
};

const WriteProtocol& direct_protocol();
const WriteProtocol& fallback_protocol();

// For a client that has written before, and so knows its cluster. Either protocol is safe on any cluster.
const WriteProtocol& known_protocol(Core& core);
// Asks the cluster first if need be.
Task<Result<const WriteProtocol*>> choose_protocol(Core& core, Limit limit);

Task<Result<Changed>> change_once(Core& core, const Change& change, Limit limit);  // with the chosen protocol

Error already_held(const std::string& key, Outcome outcome);  // the error of create()

}  // namespace conclave::inline v1::internal
