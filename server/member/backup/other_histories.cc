#include "member/backup/other_histories.h"

#include "base/log.h"

namespace member {
namespace {

constexpr Time kOtherHistoriesPoll = std::chrono::seconds(2);

bool has_empty_store(Member& member) {
  const Member::State state = member.state();
  // The store of a joining or restarting member is empty only until it has caught up.
  const bool caught_up = state.ready || state.raft.last_index == kFoundingIndex;
  return caught_up && member.revision() <= 1 && !member.auth().state()->in_use();
}

}  // namespace

OtherHistories::OtherHistories(const BackupDirectory& directory, Member& member, metrics::Registry& metrics)
    : directory_(directory),
      member_(member),
      files_(metrics.level("conclave_backup_other_history_files",
                           "Backups in --backup-dir that belong to another history and are never deleted.")),
      revision_(metrics.level("conclave_backup_other_history_revision",
                              "Highest revision in this member's backups of another history.")),
      skipped_(metrics.level("conclave_backup_other_history_skipped",
                             "1 if a recovery has skipped that revision, so that the store lacks its writes.")),
      store_is_empty_(metrics.level("conclave_backup_store_is_empty",
                                    "1 if such backups exist and this store has never had a key, user or role.")) {}

void OtherHistories::refresh(Time now) {
  std::vector<uint64_t> members;
  for (const apply::Member& member : member_.members()) members.push_back(member.id);
  const auto files = directory_.count_other_histories(members);
  due_ = files && *files == 0 ? Time::max() : now + kOtherHistoriesPoll;
  if (!files) return;  // the next backup fails with this error
  const bool is_empty = *files > 0 && has_empty_store(member_);
  if (is_empty && store_is_empty_.value() == 0) {
    log_error("the store is empty, but --backup-dir holds backups of another history; check --data-dir or restore one",
              {{"data_dir", member_.options().data_dir}, {"files", *files}});
  } else if (*files > 0 && files_.value() == 0) {
    log_warn("--backup-dir holds backups of another history; they are kept until you remove them", {{"files", *files}});
  }
  if (files_.value() != static_cast<double>(*files)) {
    revision_.set(static_cast<double>(directory_.highest_other_revision()));
    skipped_.set(0);
  }
  // This stays set when a compaction removes the span.
  const auto saved = static_cast<int64_t>(revision_.value());
  if (const auto span = member_.reader()->next_skipped(saved); span && span->first <= saved) skipped_.set(1);
  files_.set(static_cast<double>(*files));
  store_is_empty_.set(is_empty ? 1 : 0);
}

}  // namespace member
