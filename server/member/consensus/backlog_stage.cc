#include "member/consensus/backlog_stage.h"

#include "base/check.h"
#include "base/log.h"

namespace member {
namespace {

void warn_of_lost_backlog(const std::string& cause) {
  log_warn("cannot buffer log entries on disk; a lagging member will need another snapshot", {{"error", cause}});
}

}  // namespace

bool BacklogStage::push(raft::BacklogWork work) {
  bool fits = true;
  {
    const MutexLock lock(mutex_);
    if (work.drop) {
      waiting_ = {.drop = true};
      waiting_bytes_ = 0;
    }
    for (const raft::Log& run : work.runs) waiting_bytes_ += run.bytes();
    fits = waiting_bytes_ <= kWaitingBytesMax;
    if (fits) {
      for (raft::Log& run : work.runs) waiting_.runs.push_back(std::move(run));
      waiting_.reads.insert(waiting_.reads.end(), work.reads.begin(), work.reads.end());
    }
  }
  if (!fits) warn_of_lost_backlog("the disk does not keep up with the writes");
  wake();
  return fits;
}

Time BacklogStage::step() {
  raft::BacklogWork work;
  {
    const MutexLock lock(mutex_);
    std::swap(work, waiting_);
    waiting_bytes_ = 0;
  }
  if (work.drop) {
    release();
    failed_ = false;
  }
  if (failed_) return kWhenWoken;
  if (const Status done = perform(work); !done) {
    warn_of_lost_backlog(done.error().message);
    failed_ = true;
    parts_.failed();
  }
  return kWhenWoken;
}

Status BacklogStage::perform(const raft::BacklogWork& work) {
  for (const raft::Log& run : work.runs) {
    if (!file_) {
      log_info("buffering log entries on disk for a lagging member", {{"first_index", run.first_index()}});
      TRY_ASSIGN(file_, BacklogFile::create(parts_.disk, parts_.data_dir));
    }
    TRY(file_->append(run));
  }
  for (const raft::BacklogRead& read : work.reads) {
    CHECK(file_.has_value(), read.index);
    TRY_ASSIGN(raft::Log run, file_->read(read.index));
    parts_.read(read, std::move(run));
  }
  return {};
}

void BacklogStage::release() {
  if (!file_) return;
  log_info("releasing the log entries buffered on disk", {{"bytes", file_->bytes()}});
  file_.reset();
}

}  // namespace member
