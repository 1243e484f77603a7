#include "member/integrity/hash_ledger.h"

#include <algorithm>

namespace member {

std::string HashPoint::text() const {
  if (!of_rows()) return "state after log index " + std::to_string(index);
  return "rows at revision " + std::to_string(revision) + " with compact revision " + std::to_string(compacted);
}

void HashLedger::record(uint64_t member, const HashPoint& point, uint64_t hash, Time now) {
  if (points_.size() < kPointsMax || points_.contains(point)) points_[point][member] = {hash, now};
}

void HashLedger::expire(Time before) {
  for (auto point = points_.begin(); point != points_.end();) {
    std::erase_if(point->second, [before](const auto& report) { return report.second.at < before; });
    point = point->second.empty() ? points_.erase(point) : std::next(point);
  }
}

HashVerdict HashLedger::judge(const Electorate& electorate) const {
  HashVerdict verdict;
  for (const auto& [point, reports] : points_) judge_point(point, reports, electorate, verdict);
  return verdict;
}

void HashLedger::judge_point(const HashPoint& point, const Reports& reports, const Electorate& electorate,
                             HashVerdict& verdict) {
  std::map<uint64_t, size_t> votes;  // by hash
  size_t trusted = 0;
  bool more_expected = false;
  for (const uint64_t voter : electorate.voters) {
    if (electorate.diverged.contains(voter)) continue;
    ++trusted;
    if (const auto report = reports.find(voter); report != reports.end()) {
      ++votes[report->second.hash];
    } else if (!electorate.silent.contains(voter)) {
      more_expected = true;
    }
  }
  const auto own = reports.find(electorate.self);
  const auto majority =
      std::ranges::find_if(votes, [&](const auto& vote) { return 2 * vote.second > electorate.voters.size(); });
  if (majority == votes.end()) {
    if (votes.size() < 2 || own == reports.end()) return;
    verdict.undecided = point;
    verdict.deadlocked = verdict.deadlocked || !more_expected;
    return;
  }
  for (const auto& [member, report] : reports) {
    if (report.hash != majority->first && electorate.members.contains(member)) verdict.outvoted[member] = point;
  }
  if (own == reports.end() || own->second.hash != majority->first) return;
  verdict.verified_index = std::max(verdict.verified_index, point.index);
  verdict.verified_revision = std::max(verdict.verified_revision, point.revision);
  if (majority->second < trusted) return;
  verdict.unanimous_index = std::max(verdict.unanimous_index, point.index);
  verdict.unanimous_revision = std::max(verdict.unanimous_revision, point.revision);
}

std::optional<int64_t> HashLedger::missing_rows(uint64_t self, int64_t revision, int64_t compacted) const {
  std::optional<int64_t> missing;
  for (const auto& [point, reports] : points_) {  // rows come first, by revision
    if (!point.of_rows() || point.revision > revision) break;
    if (point.compacted != compacted || point.revision < std::max<int64_t>(compacted, 1)) continue;
    missing = reports.contains(self) ? std::nullopt : std::optional(point.revision);
  }
  return missing;
}

}  // namespace member
