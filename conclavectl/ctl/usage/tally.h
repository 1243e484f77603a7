// Sums keys and bytes by prefix, in bounded memory.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "conclave/types.h"

namespace ctl {

struct UsageAmount {
  std::int64_t count = 0;
  std::int64_t bytes = 0;  // of keys and values
};

struct UsageRow {
  std::string prefix = {};  // or a whole key
  bool merged = false;      // the sum of small rows whose names begin with `prefix`
  UsageAmount live = {};
  UsageAmount stored = {};  // all versions, including the live ones; too low if the history was not read to its end

  std::int64_t bytes() const { return std::max(live.bytes, stored.bytes); }
  std::int64_t history_bytes() const { return bytes() - live.bytes; }
  std::int64_t history_versions() const { return std::max<std::int64_t>(stored.count - live.count, 0); }
  void add(const UsageRow& other);
};

// A key counts toward the row of its first `depth` segments after `prefix`. With too many rows, the small ones are
// merged. A row that grows only afterwards then lacks its merged part; the sum of all rows stays exact.
class UsageTally {
 public:
  UsageTally(std::string prefix, std::int64_t depth) : prefix_(std::move(prefix)), depth_(depth) {}

  // The key must begin with the prefix.
  void add(const conclave::KeyValue& kv, UsageAmount UsageRow::*amount);
  std::vector<UsageRow> finish();  // largest first

 private:
  using Rows = std::map<std::string, UsageRow, std::less<>>;  // by prefix, which finish() copies into the row

  UsageRow& merged_row(std::string_view name);
  void merge_rows_up_to(std::int64_t bytes);

  const std::string prefix_;
  const std::int64_t depth_;
  Rows named_;
  Rows merged_;
  std::int64_t merged_bytes_max_ = 0;  // of a row that was merged to make room
};

}  // namespace ctl
