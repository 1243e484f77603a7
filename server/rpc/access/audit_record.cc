#include "rpc/access/audit_record.h"

#include <chrono>
#include <format>

#include "base/code_name.h"
#include "base/json_string.h"
#include "base/utf8.h"

namespace rpc {
namespace {

constexpr size_t kAuditTextBytesMax = 512;
constexpr size_t kAuditKeysMax = 256;

// Keys are arbitrary bytes. Backslashes, control characters and invalid UTF-8 become \xNN, which is unambiguous.
void append_audit_text(std::string& line, std::string_view name, std::string_view bytes) {
  std::string text;
  while (!bytes.empty() && text.size() < kAuditTextBytesMax) {
    const auto first = static_cast<unsigned char>(bytes.front());
    const size_t length = first < 0x20 || first == 0x7f || first == '\\' ? 0 : utf8_sequence(bytes);
    text += length == 0 ? std::format("\\x{:02x}", first) : bytes.substr(0, length);
    bytes.remove_prefix(length == 0 ? 1 : length);
  }
  if (!bytes.empty()) text += "\\...";
  if (line.back() != '{') line += ',';
  line.append("\"").append(name).append("\":");
  append_json_string(line, text, JsonStyle::kLog);
}

std::string begin_audit_line(std::chrono::nanoseconds wall_time) {
  const std::chrono::sys_time<std::chrono::milliseconds> time(std::chrono::floor<std::chrono::milliseconds>(wall_time));
  std::string line = "{";
  append_audit_text(line, "time", std::format("{:%FT%TZ}", time));
  return line;
}

}  // namespace

std::string format_audit_record(const AuditRecord& record, std::chrono::nanoseconds wall_time) {
  std::string line = begin_audit_line(wall_time);
  append_audit_text(line, "user", record.user);
  append_audit_text(line, "address", record.address);
  append_audit_text(line, "method", record.method);
  if (!record.plan.target.empty()) append_audit_text(line, "target", record.plan.target);
  const auto& all_keys = record.plan.demand.keys;
  line += R"(,"keys":[)";
  for (size_t i = 0; i < all_keys.size() && i < kAuditKeysMax; ++i) {
    line += i == 0 ? "{" : ",{";
    append_audit_text(line, "key", all_keys[i].key);
    if (!all_keys[i].range_end.empty()) append_audit_text(line, "range_end", all_keys[i].range_end);
    append_audit_text(line, "access", all_keys[i].access == auth::Access::kRead ? "read" : "write");
    line += '}';
  }
  line += ']';
  if (all_keys.size() > kAuditKeysMax) line += R"(,"keys_omitted":)" + std::to_string(all_keys.size() - kAuditKeysMax);
  line += R"(,"revision":)" + std::to_string(record.revision);
  append_audit_text(line, "result", code_name(record.result ? Code::kOk : record.result.error().code));
  if (!record.result) append_audit_text(line, "error", record.result.error().message);
  return line + '}';
}

std::string format_audit_gap(uint64_t records_lost, std::chrono::nanoseconds wall_time) {
  return begin_audit_line(wall_time) + R"(,"records_lost":)" + std::to_string(records_lost) + '}';
}

}  // namespace rpc
