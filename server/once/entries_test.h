// Builders for the entries of exactly-once writes, shared by tests.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "api/entry.pb.h"
#include "base/bytes.h"

namespace once::test {

using conclavepb::ClientChange;

inline conclavepb::WriteIdentity identity(const Bytes& client, uint64_t sequence, uint64_t floor = 1,
                                          const std::vector<uint64_t>& abandoned = {}) {
  conclavepb::WriteIdentity made;
  made.set_client(client);
  made.set_sequence(sequence);
  made.set_floor(floor);
  for (const uint64_t number : abandoned) made.add_abandoned(number);
  return made;
}

inline conclavepb::Entry identified(conclavepb::WriteIdentity identity, conclavepb::Entry write) {
  *write.mutable_identity() = std::move(identity);
  return write;
}

inline conclavepb::Entry change_of_clients(ClientChange::Kind kind) {
  conclavepb::Entry entry;
  entry.mutable_client_change()->set_kind(kind);
  return entry;
}

inline conclavepb::Entry abandonment(conclavepb::WriteIdentity identity) {
  return identified(std::move(identity), change_of_clients(ClientChange::ABANDON));
}

}  // namespace once::test
