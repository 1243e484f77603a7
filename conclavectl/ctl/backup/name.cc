#include "ctl/backup/name.h"

#include <absl/strings/escaping.h>
#include <absl/time/time.h>

#include <ctime>
#include <iomanip>
#include <sstream>

#include "ctl/backup/crypto.h"

namespace ctl::backup {
namespace {

constexpr const char* kNameTimeFormat = "%Y%m%dT%H%M%SZ";
constexpr std::size_t kIdDigits = 8;

bool is_hex(const std::string& text) { return text.find_first_not_of("0123456789abcdef") == std::string::npos; }

}  // namespace

std::optional<Name> Name::parse(const std::string& text) {
  Name name{.encrypted = text.ends_with(kEncryptedSuffix)};
  std::istringstream fields(text);
  std::tm time{};
  std::getline(fields, name.cluster, '/') >> std::get_time(&time, kNameTimeFormat);
  fields.ignore(2) >> name.revision;
  std::getline(fields.ignore(1), name.id, '.');
  if (!fields || !is_cluster_id(name.cluster) || !is_id(name.id)) return std::nullopt;
  name.time = std::chrono::sys_seconds(std::chrono::seconds(::timegm(&time)));
  if (name.text() != text) return std::nullopt;
  return name;
}

std::string Name::new_id() { return absl::BytesToHexString(random_bytes(kIdDigits / 2)); }

bool Name::is_id(const std::string& text) { return text.size() == kIdDigits && is_hex(text); }

std::string Name::text() const {
  return cluster + "/" + format_utc(time, kNameTimeFormat) + "-r" + std::to_string(revision) + "-" + id + ".snap" +
         (encrypted ? kEncryptedSuffix : "");
}

bool is_cluster_id(const std::string& text) { return !text.empty() && text.size() <= 16 && is_hex(text); }

std::chrono::sys_seconds current_time() {
  return std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
}

std::string format_utc(std::chrono::sys_seconds time, const char* format) {
  return absl::FormatTime(format, absl::FromUnixSeconds(time.time_since_epoch().count()), absl::UTCTimeZone());
}

}  // namespace ctl::backup
