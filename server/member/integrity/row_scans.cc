#include "member/integrity/row_scans.h"

namespace member {
namespace {

constexpr size_t kScanResultsKept = 4;
constexpr int kStartScansMax = 3;   // a compaction makes a result incomparable
constexpr int kScanRestFactor = 3;  // a scan takes at most a quarter of a core

}  // namespace

RowScans::RowScans(const RowChecks& schedule, Clock& clock, mvcc::Mvcc& data)
    : schedule_(schedule),
      clock_(clock),
      data_(data),
      compacted_(data.published().compacted),
      began_(clock.monotonic()),
      ended_(began_) {}

void RowScans::start_if_due(const Needs& needs) {
  const mvcc::Published published = data_.published();
  if (scan_ || published.applied_index == 0) return;
  const Time now = clock_.monotonic();
  const bool compacted = published.compacted != compacted_;
  const HashPoint current{.revision = published.revision, .compacted = published.compacted};
  for_start_ = needs.start_unverified && (start_scans_ == 0 || (compacted && start_scans_ < kStartScansMax));
  const bool to_decide =
      (needs.undecided && compacted) || (needs.disputed && (results_.empty() || results_.back().first != current));
  if (for_start_ || to_decide || (!needs.repeat && is_scheduled(published, now))) {
    scan_ = std::make_unique<mvcc::KvHash>(0);
  } else if (needs.repeat) {
    scan_ = std::make_unique<mvcc::KvHash>(*needs.repeat);
  } else {
    return;
  }
  if (for_start_) ++start_scans_;
  began_ = next_slice_ = now;
}

bool RowScans::is_scheduled(const mvcc::Published& published, Time now) const {
  const auto elapsed = [&](Time interval) { return interval > Time(0) && now - ended_ >= interval; };
  return elapsed(schedule_.interval) || (published.compacted != compacted_ && elapsed(schedule_.compaction_interval));
}

Result<bool> RowScans::advance() {
  const Time slice_began = clock_.monotonic();
  if (slice_began < next_slice()) return false;
  Result<bool> finished = scan_->next(*data_.reader());
  const Time now = clock_.monotonic();
  const bool clients_wait = for_start_ && schedule_.at_start == RowChecks::AtStart::kBeforeServing;
  next_slice_ = clients_wait ? now : now + kScanRestFactor * (now - slice_began);
  if (finished && !*finished) return false;
  if (finished) {
    compacted_ = scan_->compacted();
    results_.emplace_back(HashPoint{.revision = scan_->revision(), .compacted = compacted_}, scan_->hash());
    if (results_.size() > kScanResultsKept) results_.pop_front();
  }
  ended_ = now;
  scan_.reset();
  return finished;
}

}  // namespace member
