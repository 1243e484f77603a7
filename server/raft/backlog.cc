// The backlog: applied entries that a member will need after its snapshot, but that no longer fit in memory. The driver
// stores them. The core knows only their range, which always ends at the base of the log in memory.
#include <algorithm>
#include <utility>

#include "raft/node.h"

namespace raft {

// The lowest keep_above of the members whose entries all still exist.
std::optional<uint64_t> Node::needed_above() const {
  std::optional<uint64_t> lowest;
  for (const auto& [id, progress] : progress_) {
    if (progress.keep_above == 0 || progress.keep_above < oldest_index()) continue;
    lowest = std::min(progress.keep_above, lowest.value_or(UINT64_MAX));
  }
  return lowest;
}

void Node::update_backlog() {
  const std::optional<uint64_t> needed = needed_above();
  if (!needed || *needed >= log_.base_index()) drop_backlog();
  if (!needed) return;
  log_.keep_within(config_.kept_for_catching_up, std::min(*needed, applied_));
  while (log_.exceeds(config_.kept_for_catching_up) && log_.base_index() < applied_) {
    // The limit is fixed here, because the store may grow as fast as the backlog.
    if (!backlog_) backlog_ = Backlog{.base_index = log_.base_index(), .bytes_left = backlog_bytes_max_};
    Log run(log_.base_index(), log_.base_term(), log_.slice(log_.first_index(), applied_, config_.message_bytes_max));
    if (run.bytes() > backlog_->bytes_left) return drop_backlog();
    backlog_->bytes_left -= run.bytes();
    log_.drop_through(run.last_index());
    backlog_work_.runs.push_back(std::move(run));
  }
}

void Node::drop_backlog() {
  if (!backlog_) return;
  backlog_.reset();
  backlog_work_ = {.drop = true};
  for (auto& [id, progress] : progress_) progress.backlog_read = 0;
}

void Node::request_backlog_read(uint64_t to, Progress& progress) {
  if (progress.backlog_read != 0) return;
  progress.backlog_read = progress.next;
  backlog_work_.reads.push_back({to, progress.next});
}

void Node::backlog_read(const BacklogRead& read, const Log& run) {
  const auto found = progress_.find(read.to);
  if (found == progress_.end() || found->second.backlog_read != read.index) return;
  found->second.backlog_read = 0;
  send_appends_from(run, read.to, found->second);
}

}  // namespace raft
