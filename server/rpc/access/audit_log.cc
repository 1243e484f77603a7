#include "rpc/access/audit_log.h"

#include "base/log.h"

namespace rpc {
namespace {

constexpr std::chrono::seconds kAuditWarningInterval{10};

}  // namespace

AuditLog::AuditLog(std::unique_ptr<RotatingFile> file, Clock& clock, metrics::Registry& metrics, size_t queue_bytes_max)
    : file_(std::move(file)),
      clock_(clock),
      queue_bytes_max_(queue_bytes_max),
      lost_total_(metrics.counter("conclave_audit_records_lost_total", "Audit records that could not be written.")),
      thread_([this] { run(); }) {}

AuditLog::~AuditLog() {
  {
    MutexLock lock(mutex_);
    stopping_ = true;
    changed_.notify_one();
  }
  thread_.join();
}

void AuditLog::add(const AuditRecord& record) {
  std::string line = format_audit_record(record, clock_.wall());
  MutexLock lock(mutex_);
  if (queue_.empty()) changed_.notify_one();
  if (queue_bytes_ + line.size() > queue_bytes_max_) {
    ++dropped_;
    lost_total_.add();
    return;
  }
  queue_bytes_ += line.size();
  queue_.push_back(std::move(line));
}

void AuditLog::run() {
  begin_thread("audit");
  uint64_t lost = 0;  // not yet noted in the file
  std::chrono::nanoseconds next_warning{};
  for (bool stopping = false; !stopping;) {
    std::vector<std::string> lines;
    uint64_t dropped = 0;
    {
      MutexLock lock(mutex_);
      while (!stopping_ && queue_.empty() && dropped_ == 0) changed_.wait(mutex_);
      stopping = stopping_;
      lines.swap(queue_);
      queue_bytes_ = 0;
      dropped = std::exchange(dropped_, 0);
    }
    lost += dropped;
    const Status written = write(lines, lost);
    lost = written ? 0 : lost + lines.size();
    if (!written) lost_total_.add(static_cast<double>(lines.size()));
    if ((!written || dropped > 0) && clock_.monotonic() >= next_warning) {
      next_warning = clock_.monotonic() + kAuditWarningInterval;
      log_error("audit records are being lost; check the disk that holds --audit-log",
                {{"error", written ? "the disk is too slow" : written.error().message}});
    }
  }
}

Status AuditLog::write(const std::vector<std::string>& lines, uint64_t lost) {
  for (const std::string& line : lines) TRY(file_->write(line));
  if (lost > 0) TRY(file_->write(format_audit_gap(lost, clock_.wall())));
  return file_->flush();
}

}  // namespace rpc
