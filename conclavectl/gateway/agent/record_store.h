// The service records of the instances that registered through a gateway.
#pragma once

#include <string>
#include <utility>

#include "conclave/client.h"
#include "gateway/definition/definition.h"

namespace gateway {

inline constexpr const char* kGatewayStart = "gateway";  // marks the records of gateways

struct Record {
  conclave::Instance instance = {};
  conclave::Revision revision{};  // zero: there is none
  conclave::LeaseId lease{};
  std::string value = {};
  bool exists() const { return revision != conclave::Revision{}; }
  bool is_foreign() const { return exists() && instance.start != kGatewayStart; }
};

// All calls block, and throw conclave::Exception. kAborted: the record is no longer the one that was read.
class RecordStore {
 public:
  // `own`, the gateway's client, reads, and `writer` makes all changes.
  RecordStore(conclave::Client own, conclave::Client writer) : own_(std::move(own)), writer_(std::move(writer)) {}

  Record read(const Definition& definition) const;
  std::string encode(const Definition& definition) const;  // with the worst health of its checks
  // Restarts the TTL, and returns the lease for the record. `redefined`: the TTL may differ from that of its lease.
  conclave::LeaseId renew(const Record& record, std::chrono::seconds ttl, bool redefined) const;
  void write(const Definition& definition, const Record& before, const std::string& value, conclave::LeaseId lease);
  void withdraw(const Definition& definition, Record record);  // leaves a foreign record alone

  conclave::Revision written() const { return written_; }  // of the last change, or zero

 private:
  void commit(const std::string& key, conclave::Revision expected, conclave::Op change);

  const conclave::Client own_;
  const conclave::Client writer_;
  conclave::Revision written_{};
};

}  // namespace gateway
