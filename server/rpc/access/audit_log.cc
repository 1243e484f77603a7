#include "rpc/access/audit_log.h"

#include "base/log.h"

namespace rpc {
namespace {

constexpr std::chrono::seconds kAuditWarningInterval{10};
constexpr std::chrono::seconds kAuditDrainTimeout{2};

}  // namespace

AuditLog::AuditLog(Output output, Clock& clock, metrics::Registry& metrics, size_t queue_bytes_max)
    : output_(std::move(output)),
      clock_(clock),
      queue_bytes_max_(queue_bytes_max),
      lost_total_(metrics.counter("conclave_audit_records_lost_total", "Audit records that could not be written.")),
      thread_([this] { run(); }) {}

AuditLog::~AuditLog() {
  if (const auto* stream = std::get_if<std::unique_ptr<AuditStream>>(&output_))
    (*stream)->cancel_after(kAuditDrainTimeout);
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
      log_error("audit records are being lost; check the disk or the reader of --audit-log",
                {{"error", written ? "the output is too slow" : written.error().message}});
    }
  }
}

Status AuditLog::write(const std::vector<std::string>& lines, uint64_t lost) {
  const auto write_line = [this](const std::string& line) {
    return std::visit([&line](const auto& output) { return output->write(line); }, output_);
  };
  for (const std::string& line : lines) TRY(write_line(line));
  if (lost > 0) TRY(write_line(format_audit_gap(lost, clock_.wall())));
  const auto* file = std::get_if<std::unique_ptr<RotatingFile>>(&output_);
  return file != nullptr ? (*file)->flush() : Status();
}

}  // namespace rpc
