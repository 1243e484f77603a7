// A backup's name within its location: CLUSTER/TIME-rREVISION-ID.snap[.age] (docs/internals/format-backups.md).
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

namespace ctl::backup {

inline constexpr const char* kChecksumSuffix = ".sha256";
inline constexpr const char* kEncryptedSuffix = ".age";

struct Name {
  std::string cluster = {};  // the cluster ID in hexadecimal
  std::chrono::sys_seconds time = {};
  std::uint64_t revision = 0;
  std::string id = {};
  bool encrypted = false;

  // Returns nothing unless text() would return exactly `text`.
  static std::optional<Name> parse(const std::string& text);
  static std::string new_id();
  static bool is_id(const std::string& text);
  std::string text() const;
};

bool is_cluster_id(const std::string& text);
std::chrono::sys_seconds current_time();
std::string format_utc(std::chrono::sys_seconds time, const char* format = "%FT%TZ");

}  // namespace ctl::backup
