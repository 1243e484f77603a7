#include "base/log.h"
#include "member/member_of.h"

namespace member {
namespace {

constexpr Time kHousekeepingEvery = std::chrono::milliseconds(100);
constexpr Time kSoon = std::chrono::milliseconds(3);  // while the start waits for it

}  // namespace

Time MemberOf::housekeeping(Time now) {
  if (failure_.failed()) return kWhenWoken;
  // Damage that a watch's read of history met, or any other that nobody reported.
  if (Status sound = active_.store()->sound(); !sound) {
    failure_.report(sound.error());
    return kWhenWoken;
  }
  if (alarms_->diverged_members_changed()) hash_check_->wake();
  write_queue_->resume();
  if (failure_.out_of_space() || !stall_monitor_->serving())
    return now + kHousekeepingEvery;  // proposals would be rejected
  const RaftStatus raft = loop_->status();
  const bool in_term = active_.published().applied_term == raft.term;
  if (raft.leader == raft::kNobody || !in_term) return now + (announced_.load() ? kHousekeepingEvery : kSoon);
  announce();
  renew_tokens(now);
  quota_->update_alarm(now);
  alarms_->clear_for_removed_members();
  if (raft.role == raft::Role::kLeader && !hash_check_->is_diverged()) compact_automatically(now);
  if (options_.compact_before_quota && !hash_check_->is_diverged()) {
    if (quota_->compact(now, raft.role == raft::Role::kLeader)) return now;
  }
  return now + (announced_.load() ? kHousekeepingEvery : kSoon);
}

void MemberOf::compact_automatically(Time now) {
  const auto revision = compactor_.tick(now, active_.published().revision);
  if (!revision) return;
  conclavepb::Entry command;
  command.set_internal(true);
  command.mutable_compaction()->set_revision(*revision);
  propose(std::move(command), [revision = *revision](Result<apply::Message> done) {
    if (done) {
      log_info("compacted automatically", {{"revision", revision}});
    } else if (done.error().cause != Cause::kCompacted) {
      log_warn("automatic compaction failed", {{"revision", revision}, {"error", done.error().message}});
    }
  });
}

// Tells the cluster this member's name and client URLs, if they are not what it knows.
void MemberOf::announce() {
  if (announced_ || announcing_.load()) return;
  for (const apply::Member& member : applier_->members()) {
    if (member.id == member_id() && member.name == options_.name && member.client_urls == options_.client_urls &&
        member.folder_id == folder_.id) {
      announced_ = true;
      return;
    }
  }
  announcing_ = true;
  once_->create_table([](const Result<apply::Message>&) {});  // so a new cluster also has it after a rollback
  conclavepb::Entry command;
  command.set_internal(true);
  auto& attributes = *command.mutable_member_attributes();
  attributes.set_id(member_id());
  attributes.set_name(options_.name);
  attributes.set_folder_id(folder_.id);
  for (const std::string& url : options_.client_urls) attributes.add_client_urls(url);
  propose(std::move(command), [this](const Result<apply::Message>&) { announcing_ = false; });
}

}  // namespace member
