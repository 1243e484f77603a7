#include "peer/duplicate_detector.h"

#include <algorithm>

#include "peer/limits.h"

namespace peer {

std::optional<std::string> DuplicateDetector::note(const Hello& hello, const std::string& address, Time now) {
  History& history = members_[hello.sender];
  history.active_at = now;
  std::vector<Process>& processes = history.processes;
  const auto known = std::ranges::find_if(
      processes, [&](const Process& process) { return process.id == hello.process_id && process.urls == hello.urls; });
  if (known == processes.end()) {
    if (processes.size() >= kProcessesPerMemberMax) processes.erase(processes.begin());
    processes.push_back({hello.process_id, hello.urls, address});
    history.alternations = 0;
    return std::nullopt;
  }
  known->address = address;
  if (known + 1 == processes.end()) return std::nullopt;
  std::string other = processes.back().address;
  std::rotate(known, known + 1, processes.end());
  const auto elapsed = now - history.alternated_at;
  if (elapsed < kAlternationGapMin) return std::nullopt;
  history.alternations = elapsed > kAlternationGapMax ? 1 : std::min(history.alternations + 1, kAlternationsReported);
  history.alternated_at = now;
  if (history.alternations < kAlternationsReported) return std::nullopt;
  return other;
}

void DuplicateDetector::expire(Time now) {
  std::erase_if(members_, [now](const auto& member) { return now - member.second.active_at > kAlternationGapMax; });
}

}  // namespace peer
