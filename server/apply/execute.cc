#include "apply/execute.h"

#include <algorithm>
#include <array>
#include <cstddef>

#include "apply/authorize.h"
#include "apply/entry_version.h"
#include "apply/once.h"
#include "apply/shape.h"
#include "apply/txn.h"
#include "auth/change.h"
#include "auth/errors.h"

namespace apply {
namespace {

using conclavepb::Entry;

Error cannot_read(const LogEntry& entry) {
  return {Code::kDataLoss, "entry " + std::to_string(entry.index) + " of the log is not a valid command"};
}

template <class T>
Reply answer(const Batch& batch, std::unique_ptr<T> response) {
  response->mutable_header()->set_revision(batch.writer.revision());
  return Reply{.response = std::move(response), .when_compacted = -1};
}

// Runs what may write, inside a revision of its own.
template <class Run>
auto in_revision(Batch& batch, const Run& run) {
  batch.writer.begin_revision();
  auto result = run();
  mvcc::EventBatch events = batch.writer.end_revision();
  if (!events.events.empty()) batch.events.push_back(std::move(events));
  return result;
}

// What alarms refuse, as etcd's corrupt and capped appliers do: damage goes before space.
Status check_alarms(const Batch& batch, const Entry& entry) {
  bool corrupting = false;
  bool filling = false;
  switch (entry.command_case()) {
    case Entry::kPut:
    case Entry::kLeaseGrant:
      corrupting = filling = true;
      break;
    case Entry::kTxn:
      corrupting = true;
      filling = batch.alarms.no_space() && has_put(entry.txn());
      break;
    case Entry::kDeleteRange:
    case Entry::kCompaction:
    case Entry::kLeaseRevoke:
      corrupting = true;
      break;
    default:
      break;
  }
  if (corrupting && batch.alarms.corrupt()) return fail(Code::kDataLoss, kErrorCorrupt);
  if (filling && batch.alarms.no_space()) return fail(Code::kResourceExhausted, kErrorNoSpace);
  return {};
}

// A restore can start close to the last revision. Earlier releases abort instead of applying these entries, so the
// refusal needs no new entry version.
Status check_revision_limit(const Batch& batch, const Entry& entry) {
  if (batch.writer.revision() < mvcc::kMainMax) return {};
  if (!entry.has_put() && !entry.has_delete_range() && !entry.has_txn() && !entry.has_lease_revoke()) return {};
  return fail(Code::kFailedPrecondition,
              "etcdserver: the revision has reached its limit; copy the keys to a new cluster with `conclavectl "
              "export` and `import`");
}

Reply compact(Batch& batch, const etcdserverpb::CompactionRequest& request) {
  if (request.revision() <= batch.writer.compacted()) return refuse(mvcc::compacted_error());
  if (request.revision() > batch.writer.revision()) return refuse(Code::kOutOfRange, mvcc::kErrorFutureRevision);
  batch.meta.compacted = request.revision();
  batch.writer.set_compacted(request.revision());
  Reply reply = answer(batch, std::make_unique<etcdserverpb::CompactionResponse>());
  if (request.physical()) reply.when_compacted = request.revision();
  return reply;
}

// The distance is no minimum. It would put the revision ahead of the clock, where a later jump from older data would
// not pass it.
Reply jump_revision(Batch& batch, const conclavepb::RevisionJump& jump) {
  const int64_t from = batch.writer.revision();
  const int64_t distance = jump.floor() > from ? jump.floor() - from : jump.distance();
  const int64_t to = from + std::clamp<int64_t>(distance, 0, mvcc::kMainMax - from);
  if (to > from) batch.writer.skip_to(to);
  return Reply{};
}

Result<Reply> grant(Batch& batch, const conclavepb::LeaseGrant& request) {
  const int64_t ttl = std::max<int64_t>(1, request.ttl());
  if (Status granted = batch.leases.grant(request.id(), ttl); !granted) return refuse(granted.error());
  TRY(batch.txn.put_lease({.id = request.id(), .ttl = ttl, .remaining = 0}));
  batch.lease_changes.push_back({.kind = LeaseChange::Kind::kGranted, .id = request.id(), .ttl = ttl, .remaining = 0});
  auto response = std::make_unique<etcdserverpb::LeaseGrantResponse>();
  response->set_id(request.id());
  response->set_ttl(ttl);
  return answer(batch, std::move(response));
}

Result<Reply> revoke(Batch& batch, const conclavepb::LeaseRevoke& request, uint64_t term) {
  if (request.term() != 0 && request.term() != term) return refuse(Code::kFailedPrecondition, kErrorOtherTerm);
  auto keys = batch.leases.revoke(request.id());
  if (!keys) return refuse(keys.error());
  TRY(batch.txn.delete_lease(request.id()));
  Context context{.writer = batch.writer, .leases = batch.leases};
  TRY(in_revision(batch, [&] { return erase_keys(context, *keys); }));
  batch.lease_changes.push_back(
      {.kind = LeaseChange::Kind::kRevoked, .id = request.id(), .expired = request.term() != 0});
  return answer(batch, std::make_unique<etcdserverpb::LeaseRevokeResponse>());
}

// Leases that are gone by now are left out: their revocation and the checkpoint met in the log.
Result<Reply> checkpoint(Batch& batch, const conclavepb::LeaseCheckpoint& request, uint64_t term) {
  if (request.term() != 0 && request.term() != term) return refuse(Code::kFailedPrecondition, kErrorOtherTerm);
  for (const auto& item : request.items()) {
    auto lease = batch.leases.find(item.id());
    if (!lease) continue;
    const int64_t remaining = std::clamp<int64_t>(item.remaining_ttl(), 0, lease->ttl);
    TRY(batch.leases.checkpoint(lease->id, remaining));
    TRY(batch.txn.put_lease({.id = lease->id, .ttl = lease->ttl, .remaining = remaining}));
    const auto kind = remaining == 0 ? LeaseChange::Kind::kReset : LeaseChange::Kind::kCheckpointed;
    batch.lease_changes.push_back({.kind = kind, .id = lease->id, .ttl = 0, .remaining = remaining});
  }
  return Reply{};
}

Result<Reply> alarm(Batch& batch, const Entry& entry) {
  auto response = batch.alarms.apply(entry.alarm(), entry.internal());
  if (!response) return refuse(response.error());
  return answer(batch, std::make_unique<etcdserverpb::AlarmResponse>(std::move(*response)));
}

Reply change_auth(Batch& batch, const conclavepb::AuthChange& change) {
  auto next = auth::apply_change(batch.auth, change);
  if (!next) return refuse(next.error());
  batch.auth = std::move(*next);
  // A later user of that name must not get their results.
  if (change.kind() == conclavepb::AuthChange::DELETE_USER) batch.clients.remove_clients_of(change.user());
  // Anonymous clients are now refused as unknown, so their late writes must stay barred if authentication ends again.
  if (change.kind() == conclavepb::AuthChange::ENABLE) batch.clients.remove_clients_of("");
  return Reply{};
}

Reply log_in(Batch& batch, const Entry& entry) {
  if (!batch.auth->enabled()) return refuse(auth::kNotEnabled.code, auth::kNotEnabled.message);
  if (!entry.internal()) {
    batch.tokens.push_back({entry.login().token_digest(), entry.user(), entry.auth_revision(), entry.wall_ms()});
  }
  for (const auto& token : entry.login().renewals()) {
    if (token.idle_ms() < 0 || token.idle_ms() > entry.wall_ms()) continue;
    batch.tokens.push_back(
        {token.token_digest(), token.user(), token.auth_revision(), entry.wall_ms() - token.idle_ms()});
  }
  return Reply{};
}

Status check_caller(const Batch& batch, const Entry& entry) {
  if (!batch.auth->enabled() || entry.internal()) return {};
  return authorize(*batch.auth, {entry.user(), entry.auth_revision()}, auth::demand_of(entry), batch.leases);
}

Result<Reply> execute_command(Batch& batch, const LogEntry& log, const Entry& entry, Context& context) {
  if (Status permitted = check_caller(batch, entry); !permitted) return refuse(permitted.error());
  if (Status allowed = check_alarms(batch, entry); !allowed) {
    const bool expiry = entry.has_lease_revoke() && entry.lease_revoke().term() == log.term;
    if (expiry) batch.revocations_refused.push_back(entry.lease_revoke().id());
    return refuse(allowed.error());
  }
  if (Status fits = check_revision_limit(batch, entry); !fits) return refuse(fits.error());
  switch (entry.command_case()) {
    case Entry::kPut:
      return in_revision(batch, [&] { return put(context, entry.put()); });
    case Entry::kDeleteRange:
      return in_revision(batch, [&] { return delete_range(context, entry.delete_range()); });
    case Entry::kTxn:
      return in_revision(batch, [&] { return txn(context, entry.txn()); });
    case Entry::kCompaction:
      return compact(batch, entry.compaction());
    case Entry::kLeaseGrant:
      return grant(batch, entry.lease_grant());
    case Entry::kLeaseRevoke:
      return revoke(batch, entry.lease_revoke(), log.term);
    case Entry::kLeaseCheckpoint:
      return checkpoint(batch, entry.lease_checkpoint(), log.term);
    case Entry::kAlarm:
      return alarm(batch, entry);
    case Entry::kMemberAttributes:
      if (Status set = batch.members.set_attributes(entry.member_attributes()); !set) return refuse(set.error());
      batch.attributes = true;
      return Reply{};
    case Entry::kAuthChange:
      return change_auth(batch, entry.auth_change());
    case Entry::kLogin:
      return log_in(batch, entry);
    case Entry::kClientChange:
      return change_clients(batch, entry, log.index);
    case Entry::kRevisionJump:
      return jump_revision(batch, entry.revision_jump());
    case Entry::COMMAND_NOT_SET:
      break;
  }
  return refuse(Code::kInvalidArgument, kErrorNoCommand);
}

// A repeat needs only an authenticated caller: its result was decided under the permissions and alarms of that time.
Result<Reply> execute_entry(Batch& batch, const LogEntry& log, const Entry& entry, Context& context) {
  if (!entry.has_identity() || entry.has_client_change()) return execute_command(batch, log, entry, context);
  const Status known = authorize(*batch.auth, {entry.user(), entry.auth_revision()}, auth::any_user(), batch.leases);
  if (!known) return refuse(known.error());
  const auto execute_write = [&] { return execute_command(batch, log, entry, context); };
  return execute_once(batch, entry, log.index, context, std::ref(execute_write));
}

// etcd's names, where it has the operation.
const char* operation_name(const Entry& entry) {
  switch (entry.command_case()) {
    case Entry::kPut:
      return "Put";
    case Entry::kDeleteRange:
      return "DeleteRange";
    case Entry::kTxn:
      return "Txn";
    case Entry::kCompaction:
      return "Compaction";
    case Entry::kLeaseGrant:
      return "LeaseGrant";
    case Entry::kLeaseRevoke:
      return "LeaseRevoke";
    case Entry::kLeaseCheckpoint:
      return "LeaseCheckpoint";
    case Entry::kAlarm:
      return "Alarm";
    case Entry::kAuthChange:
      return "AuthChange";
    case Entry::kMemberAttributes:
      return "ClusterMemberAttrSet";
    case Entry::kLogin:
      return "Authenticate";
    case Entry::kClientChange:
      return "ClientChange";
    case Entry::kRevisionJump:
      return "RevisionJump";
    case Entry::COMMAND_NOT_SET:
      break;
  }
  return "Unknown";
}

Result<Executed> execute_membership(Batch& batch, const LogEntry& log) {
  conclavepb::MembershipChange change;
  if (!parse_nested(*log.data, &change)) return ::fail(cannot_read(log));
  Executed executed;
  executed.operation = "MembershipChange";
  executed.request_id = change.request_id();
  executed.proposer = change.proposer();
  Status done = authorize(*batch.auth, {change.user(), change.auth_revision()}, auth::Demand{}, batch.leases);
  if (done) done = batch.members.change(change);
  if (!done) executed.reply = refuse(done.error());
  return executed;
}

}  // namespace

Status check_command(const Bytes& data) {
  Entry entry;
  if (!parse_nested(data, &entry)) return ::fail(Code::kInvalidArgument, "etcdserver: entry that cannot be read");
  if (entry.version() > kEntryVersion) {
    return ::fail(Code::kFailedPrecondition, "etcdserver: entry of version " + std::to_string(entry.version()) +
                                                 ", the leader knows " + std::to_string(kEntryVersion) + " at most");
  }
  if (entry.command_case() == Entry::COMMAND_NOT_SET) return ::fail(Code::kInvalidArgument, kErrorNoCommand);
  return {};
}

Result<Executed> execute(Batch& batch, const LogEntry& log, const Responses& responses) {
  if (log.data->empty()) return Executed{};  // the no-op with which a leader begins its term
  if (log.type == EntryType::kMembership) return execute_membership(batch, log);
  alignas(std::max_align_t) std::array<char, 4096> block;  // enough for the messages of a usual transaction
  google::protobuf::Arena arena(block.data(), block.size());
  Entry& entry = *Entry::default_instance().New(&arena);
  if (!parse_nested(*log.data, &entry)) return ::fail(cannot_read(log));
  if (entry.version() > kEntryVersion) {
    return ::fail(Code::kFailedPrecondition, "entry " + std::to_string(log.index) + " of the log has version " +
                                                 std::to_string(entry.version()) + ", but this release supports " +
                                                 std::to_string(kEntryVersion) +
                                                 " at most: run a newer release on this data directory");
  }
  Context context{.writer = batch.writer,
                  .leases = batch.leases,
                  .answer_wanted = entry.request_id() != 0 && responses.awaited(entry.proposer(), entry.request_id()),
                  .response = mvcc::ReadBudget::of_request(responses.bytes_max)};
  TRY_ASSIGN(Reply reply, execute_entry(batch, log, entry, context));
  batch.read_bytes += context.response.read_bytes() + context.compares.read_bytes();
  return Executed{.request_id = entry.request_id(),
                  .proposer = entry.proposer(),
                  .reply = std::move(reply),
                  .operation = operation_name(entry)};
}

}  // namespace apply
