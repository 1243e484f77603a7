#include "member/consensus/pending_revocations.h"

#include <algorithm>
#include <optional>

#include "apply/entry_command.h"

namespace member {
namespace {

// Parsing a large entry would block the Raft loop.
bool may_revoke(const Bytes& data) {
  const auto command = apply::peek_command(data);
  return command == conclavepb::Entry::kLeaseRevoke || command == conclavepb::Entry::COMMAND_NOT_SET;
}

std::optional<int64_t> lease_revoked_by(const LogEntry& entry) {
  if (entry.type != EntryType::kCommand || !may_revoke(*entry.data)) return std::nullopt;
  conclavepb::Entry command;
  if (!command.ParseFromString(*entry.data) || !command.has_lease_revoke()) return std::nullopt;
  return command.lease_revoke().id();
}

}  // namespace

bool PendingRevocations::update(const raft::Log& log, uint64_t applied_index, uint64_t committed_index) {
  for (; !entries_.empty() && entries_.front().first <= applied_index; entries_.pop_front()) {
    leases_.erase(leases_.find(entries_.front().second));
  }
  scanned_index_ = std::max(scanned_index_, applied_index);
  if (scanned_index_ < log.base_index() || committed_index > log.last_index()) return false;
  while (scanned_index_ < committed_index) {
    const auto lease = lease_revoked_by(log.at(++scanned_index_));
    if (!lease) continue;
    entries_.emplace_back(scanned_index_, *lease);
    leases_.insert(*lease);
  }
  return true;
}

}  // namespace member
