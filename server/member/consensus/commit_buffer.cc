#include "member/consensus/commit_buffer.h"

#include <utility>

#include "apply/entry_command.h"

namespace member {
namespace {

using conclavepb::Entry;

bool writes_keys(const LogEntry& entry) {
  if (entry.type != EntryType::kCommand) return false;
  const Entry::CommandCase command = apply::peek_command(*entry.data);
  return command == Entry::kPut || command == Entry::kDeleteRange || command == Entry::kTxn;
}

}  // namespace

void CommitBuffer::add(std::vector<LogEntry> committed, Time now) {
  if (now >= window_end_) {
    busy_ = window_entries_ >= kBusyEntries && now < window_end_ + kWindow;
    window_end_ = now + kWindow;
    window_entries_ = 0;
  }
  window_entries_ += committed.size();
  for (LogEntry& entry : committed) {
    bytes_ += entry.data->size();
    urgent_ = urgent_ || !busy_ || bytes_ >= kBytesMax || !writes_keys(entry);
    entries_.push_back(std::move(entry));
  }
}

Time CommitBuffer::due() const {
  if (entries_.empty()) return kWhenWoken;
  return urgent_ ? kNow : taken_at_ + kDelayMax;
}

std::vector<LogEntry> CommitBuffer::take(Time now) {
  taken_at_ = now;
  bytes_ = 0;
  urgent_ = false;
  return std::exchange(entries_, {});
}

}  // namespace member
