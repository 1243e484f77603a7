#include "etcd_snapshot/converter.h"

#include <algorithm>
#include <map>
#include <unordered_map>
#include <utility>

#include "api/rpc.pb.h"
#include "base/crc32c.h"
#include "mvcc/content_hash.h"

namespace etcd_snapshot {
namespace {

constexpr uint64_t kIndexEntryBytes = 112;  // a hash table's node and slot, and the allocator's overhead
constexpr std::string_view kBuckets[] = {"alarm", "auth",  "authRoles", "authUsers",       "cluster",
                                         "key",   "lease", "members",   "members_removed", "meta"};

uint32_t crc_of_entry(const BoltCursor& cursor, uint32_t seed) {
  return crc32c(as_bytes(cursor.value()), crc32c(as_bytes(cursor.key()), seed));
}

auto changed_while_read() {
  return fail(Code::kDataLoss, "the file changed while it was read; stop etcd first, or use `etcdctl snapshot save`");
}

template <class T>
Result<T> naming(const std::string& path, Result<T> result) {
  if (!result && result.error().cause != Cause::kFileOperation) result.error().message.insert(0, path + ": ");
  return result;
}

}  // namespace

Result<std::unique_ptr<Converter>> Converter::open(Input input) {
  std::unique_ptr<Converter> converter(new Converter(std::move(input)));
  TRY(naming(converter->input_.path, converter->survey()));
  return converter;
}

Status Converter::survey() {
  TRY_ASSIGN(meta_, BoltMeta::read(*input_.file, input_.size));
  summary_.bytes = meta_.pages * meta_.page_bytes;
  std::map<Bytes, uint32_t> crcs;
  for (BoltCursor buckets(*input_.file, meta_);;) {
    TRY_ASSIGN(const bool has_bucket, buckets.next());
    if (!has_bucket) break;
    const std::string_view name = buckets.key();
    if (std::ranges::find(kBuckets, name) == std::end(kBuckets)) {
      return fail(Code::kFailedPrecondition,
                  "the database has a bucket that etcd 3.4 to 3.7 do not have: it is corrupt or from another program");
    }
    summary_.hash = crc32c(as_bytes(name), summary_.hash);
    TRY_ASSIGN(BoltCursor entries, buckets.open_bucket());
    uint32_t crc = 0;
    while (true) {
      TRY_ASSIGN(const bool has_entry, entries.next());
      if (!has_entry) break;
      if (entries.is_bucket()) return corrupt("it has a nested bucket, which etcd never creates");
      summary_.hash = crc_of_entry(entries, summary_.hash);
      crc = crc_of_entry(entries, crc);
      TRY(survey_entry(name, entries.key(), entries.value()));
    }
    crcs[Bytes(name)] = crc;
  }
  if (!crcs.contains("key") || !crcs.contains("meta")) return corrupt("the bucket \"key\" or \"meta\" is missing");
  TRY_ASSIGN(rows_, begin_pass("key", crcs["key"]));
  if (!lease_ids_.empty()) {
    TRY_ASSIGN(leases_, begin_pass("lease", crcs["lease"]));
  }

  // Compaction can remove all changes of the latest revisions.
  manifest_.revision = std::max(last_.main, manifest_.compacted);
  TRY(check_history());
  std::ranges::sort(lease_ids_);
  summary_.leases = lease_ids_.size();
  lease_keys_.resize(lease_ids_.size());
  manifest_.auth = auth_.finish(summary_.warnings);
  manifest_.content_hash = mvcc::auth_hash_of(manifest_.auth);
  if (has_corrupt_alarm_) {
    summary_.warnings.emplace_back(
        "etcd had an active CORRUPT alarm, which is not carried over; make sure that the snapshot is from a healthy "
        "member");
  }
  if (has_nospace_alarm_) {
    summary_.warnings.emplace_back(
        "etcd had an active NOSPACE alarm, which is not carried over; check --quota-backend-bytes");
  }
  return hash_live_keys(crcs["key"]);
}

Status Converter::survey_entry(std::string_view bucket, std::string_view key, std::string_view value) {
  if (bucket == "key") return survey_row(key, value);
  if (bucket == "meta") return survey_meta(key, value);
  if (bucket == "alarm") return survey_alarm(key);
  if (bucket == "auth") return auth_.add_setting(key, value);
  if (bucket == "authUsers") return auth_.add_user(key, value);
  if (bucket == "authRoles") return auth_.add_role(key, value);
  if (bucket == "lease") {
    TRY_ASSIGN(const snapshot::Lease lease, decode_lease(key, value));
    lease_ids_.push_back(lease.id);
  }
  return {};
}

Status Converter::survey_row(std::string_view key, std::string_view value) {
  TRY_ASSIGN(const snapshot::Row row, decode_row(key, value, storage_));
  const mvcc::Revision revision = mvcc::revision_of(row.id);
  if (revision <= last_) return corrupt("revision " + std::to_string(revision.main) + " has a duplicate change");
  if (revision != mvcc::Revision{last_.main, last_.sub + 1} && revision != mvcc::Revision{last_.main + 1, 0}) {
    last_incomplete_ = revision.sub > 0 ? revision.main : revision.main - 1;
  }
  last_ = revision;
  index_bytes_ += kIndexEntryBytes + row.key.size();
  return {};
}

Status Converter::survey_meta(std::string_view key, std::string_view value) {
  if (const bool finished = key == "finishedCompactRev"; finished || key == "scheduledCompactRev") {
    // Clients already see a scheduled compaction as done. The members remove its remaining rows.
    TRY_ASSIGN(const mvcc::Revision revision, decode_revision(value));
    manifest_.compacted = std::max(manifest_.compacted, revision.main);
    if (finished) manifest_.compaction_finished = revision.main;
  } else if (key == "storageVersion") {
    constexpr size_t kVersionBytesMax = 16;
    if (value.size() > kVersionBytesMax || value.find_first_not_of("0123456789.") != std::string_view::npos) {
      return corrupt("storageVersion is malformed");
    }
    summary_.storage_version = value;
    if (!value.starts_with("3.") || value.size() < 4 || value[2] > '7' || value[3] != '.') {
      return fail(Code::kFailedPrecondition, "etcd storage version " + summary_.storage_version +
                                                 " is not supported; copy the keys with `conclavectl export` and "
                                                 "`import`");
    }
  }
  return {};
}

Status Converter::survey_alarm(std::string_view key) {
  etcdserverpb::AlarmMember alarm;
  if (!alarm.ParseFromArray(key.data(), static_cast<int>(key.size()))) return corrupt("an alarm is malformed");
  if (alarm.alarm() == etcdserverpb::CORRUPT) has_corrupt_alarm_ = true;
  if (alarm.alarm() == etcdserverpb::NOSPACE) has_nospace_alarm_ = true;
  return {};
}

// Every revision after the compacted one has at least one change. A gap in a verified file was in etcd as well.
Status Converter::check_history() {
  if (last_incomplete_ <= std::max<int64_t>(manifest_.compacted, 1)) return {};
  const std::string gap = "changes of revision " + std::to_string(last_incomplete_) + " are missing";
  if (!input_.is_verified) return corrupt(gap);
  summary_.warnings.push_back(gap + " from etcd's history, although it is not compacted");
  return {};
}

Status Converter::hash_live_keys(uint32_t rows_crc) {
  const uint64_t partitions = index_bytes_ / input_.index_bytes_max + 1;
  for (uint64_t partition = 0; partition < partitions; ++partition) {
    TRY_ASSIGN(Pass rows, begin_pass("key", rows_crc));
    TRY(hash_partition(rows, partition, partitions));
  }
  std::ranges::sort(orphans_);
  if (orphans_.empty()) return {};
  // etcd keeps such keys indefinitely too.
  summary_.warnings.push_back("keys attached to a lease that does not exist: " + std::to_string(orphans_.size()) +
                              "; they are restored without a lease");
  return {};
}

// Members could not apply the expiry of a larger lease, and would all stop at that entry.
Status Converter::count_lease_key(int64_t lease) {
  const auto position = std::ranges::lower_bound(lease_ids_, lease) - lease_ids_.begin();
  if (++lease_keys_[static_cast<size_t>(position)] <= input_.lease_keys_max) return {};
  return fail(Code::kFailedPrecondition,
              "the lease with the decimal ID " + std::to_string(lease) + " has more than " +
                  std::to_string(input_.lease_keys_max) +
                  " keys, the limit for one lease; in etcd, revoke it or move keys to other leases, then save a new "
                  "snapshot");
}

Status Converter::hash_partition(Pass& rows, uint64_t partition, uint64_t partitions) {
  struct Latest {
    uint64_t hash = 0;
    int64_t lease = 0;
    int64_t orphan = 0;  // the row's ID if its lease does not exist
  };
  std::unordered_map<Bytes, Latest> live;
  while (true) {
    TRY_ASSIGN(const bool more, rows.next());
    if (!more) break;
    TRY_ASSIGN(const snapshot::Row row, decode_row(rows.cursor.key(), rows.cursor.value(), storage_));
    if (row.key.empty() || mvcc::hash_bytes(row.key, 0) % partitions != partition) continue;
    if (row.version == 0) {
      live.erase(storage_.key());
      continue;
    }
    const bool is_orphan = row.lease != 0 && !std::ranges::binary_search(lease_ids_, row.lease);
    live[storage_.key()] = {
        .hash = mvcc::content_hash_of(row.key, row.value, row.create_revision, storage_.mod_revision(), row.version,
                                      is_orphan ? 0 : row.lease),
        .lease = is_orphan ? 0 : row.lease,
        .orphan = is_orphan ? row.id : 0};
  }
  summary_.keys += live.size();
  for (const auto& [key, latest] : live) {
    manifest_.content_hash += latest.hash;
    if (latest.orphan != 0) orphans_.push_back(latest.orphan);
    if (latest.lease != 0) TRY(count_lease_key(latest.lease));
  }
  return {};
}

Result<Converter::Pass> Converter::begin_pass(std::string_view bucket, uint32_t expected_crc) const {
  for (BoltCursor buckets(*input_.file, meta_);;) {
    TRY_ASSIGN(const bool more, buckets.next());
    if (!more) return changed_while_read();
    if (buckets.key() != bucket) continue;
    TRY_ASSIGN(BoltCursor cursor, buckets.open_bucket());
    return Pass{.cursor = std::move(cursor), .expected_crc = expected_crc};
  }
}

Result<bool> Converter::Pass::next() {
  TRY_ASSIGN(const bool more, cursor.next());
  if (more) crc = crc_of_entry(cursor, crc);
  if (!more && crc != expected_crc) return changed_while_read();
  return more;
}

Result<bool> Converter::next(Chunk& chunk) {
  chunk.leases.clear();
  chunk.rows.clear();
  return naming(input_.path, next_entry(chunk));
}

Result<bool> Converter::next_entry(Chunk& chunk) {
  if (leases_) {
    Pass& leases = *leases_;
    TRY_ASSIGN(const bool more, leases.next());
    if (more) {
      TRY_ASSIGN(const snapshot::Lease lease, decode_lease(leases.cursor.key(), leases.cursor.value()));
      chunk.leases.push_back(lease);
      return true;
    }
    leases_.reset();
  }
  if (!rows_) return false;
  Pass& rows = *rows_;
  TRY_ASSIGN(const bool more, rows.next());
  if (!more) return false;
  TRY_ASSIGN(snapshot::Row row, decode_row(rows.cursor.key(), rows.cursor.value(), storage_));
  if (std::ranges::binary_search(orphans_, row.id)) row.lease = 0;
  if (!row.key.empty()) chunk.rows.push_back(row);
  return true;
}

}  // namespace etcd_snapshot
