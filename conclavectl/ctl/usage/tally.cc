#include "ctl/usage/tally.h"

#include <absl/strings/ascii.h>

namespace ctl {
namespace {

constexpr std::size_t kNamedRowsMax = 10'000;
constexpr std::size_t kMergedRowsMax = 1000;
constexpr std::size_t kRowNameBytesMax = 256;  // after the prefix
constexpr std::int64_t kNamedRowFactor = 10;   // how much larger than the merged rows a row must be to keep its name

}  // namespace

void UsageRow::add(const UsageRow& other) {
  live = {live.count + other.live.count, live.bytes + other.live.bytes};
  stored = {stored.count + other.stored.count, stored.bytes + other.stored.bytes};
}

void UsageTally::add(const conclave::KeyValue& kv, UsageAmount UsageRow::*amount) {
  std::size_t end = prefix_.size();  // the searches start after it, so that a leading slash is not a segment
  for (std::int64_t level = 0; level < depth_ && end < kv.key.size(); ++level)
    end = std::min(kv.key.find('/', end + 1), kv.key.size());
  const std::string_view name = std::string_view(kv.key).substr(0, end + 1);
  UsageRow one;
  one.*amount = {1, std::ssize(kv.key) + std::ssize(kv.value)};
  if (name.size() > prefix_.size() + kRowNameBytesMax) return merged_row(name).add(one);
  if (const auto row = named_.find(name); row != named_.end()) return row->second.add(one);
  if (named_.size() == kNamedRowsMax) {
    std::vector<std::int64_t> sizes;
    for (const auto& [other, row] : named_) sizes.push_back(row.bytes());
    const auto median = sizes.begin() + kNamedRowsMax / 2;
    std::nth_element(sizes.begin(), median, sizes.end());
    merged_bytes_max_ = std::max(merged_bytes_max_, *median);
    merge_rows_up_to(*median);
  }
  named_.emplace(name, one);
}

// Generated names tend to differ only after the first word of their last segment, as in "jobs/run-17/".
UsageRow& UsageTally::merged_row(std::string_view name) {
  name = name.substr(0, prefix_.size() + kRowNameBytesMax);
  std::size_t end = std::max(prefix_.size(), name.substr(0, name.size() - 1).rfind('/') + 1);
  while (end < name.size() && absl::ascii_isalpha(name[end])) ++end;
  const std::string stem(name.substr(0, end));
  return merged_[merged_.size() < kMergedRowsMax || merged_.contains(stem) ? stem : prefix_];
}

void UsageTally::merge_rows_up_to(std::int64_t bytes) {
  std::erase_if(named_, [&](const auto& entry) {
    if (entry.second.bytes() > bytes) return false;
    merged_row(entry.first).add(entry.second);
    return true;
  });
}

std::vector<UsageRow> UsageTally::finish() {
  merge_rows_up_to(kNamedRowFactor * merged_bytes_max_);
  std::vector<UsageRow> rows;
  for (const Rows* group : {&named_, &merged_}) {
    for (const auto& [name, row] : *group) rows.push_back({name, group == &merged_, row.live, row.stored});
  }
  std::ranges::stable_sort(rows, std::greater(), &UsageRow::bytes);
  return rows;
}

}  // namespace ctl
