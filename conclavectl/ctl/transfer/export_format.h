// The JSON lines that export writes and import reads. docs/operate/migration.md describes them.
#pragma once

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <optional>
#include <string>

#include "conclave/types.h"

namespace ctl {

struct ExportedKey {
  conclave::KeyValue kv = {};
  std::chrono::seconds ttl{0};  // the remaining time of kv.lease; zero if the lease has ended
};

// Each returns one line with its line feed.
std::string export_header_line(conclave::Revision revision, const std::string& prefix);
std::string export_key_line(const ExportedKey& key);
std::string export_end_line(std::uint64_t keys);

conclave::Revision export_revision(std::string_view start);  // from the start of a file; 0 if that is no export

// Malformed or truncated input throws Failure (kInvalidInput) with the line number. Input without a header line, as
// other programs may write it, needs no end line either.
class ExportReader {
 public:
  ExportReader(std::FILE* file, std::string name) : file_(file), name_(std::move(name)) {}

  std::optional<ExportedKey> next();  // nothing at the end of the input

 private:
  std::optional<ExportedKey> read_record(std::string_view line);

  std::FILE* const file_;
  const std::string name_;
  std::uint64_t line_number_ = 0;
  std::uint64_t keys_ = 0;
  bool has_header_ = false;
  bool has_end_ = false;
};

}  // namespace ctl
