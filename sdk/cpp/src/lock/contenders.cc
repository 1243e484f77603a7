#include "lock/contenders.h"

#include <algorithm>
#include <array>
#include <ctime>

#include "codec/json.h"
#include "codec/utf8.h"
#include "conclave/text.h"
#include "runtime/host.h"
#include "runtime/platform.h"
#include "session/lease_requests.h"

namespace conclave {
inline namespace v1 {

namespace internal {

namespace {
constexpr std::size_t kQuotedNameMax = 200;
constexpr std::size_t kOwnerRecordMax = 4096;
constexpr std::int64_t kSinceMillisMax = 9'000'000'000'000;  // system_clock overflows soon after
constexpr std::size_t kNanosecondDigits = 19;                // of the Unix time, which names a key of etcd's Go RWMutex

bool is_decimal(std::string_view text) { return !text.empty() && text.find_first_not_of("0123456789") == text.npos; }
}  // namespace

std::string encode_owner(std::string_view host, std::int64_t pid, std::chrono::system_clock::time_point since) {
  std::string ascii(host);  // a host name may hold any bytes, but JSON needs UTF-8
  std::replace_if(
      ascii.begin(), ascii.end(), [](unsigned char c) { return c < ' ' || c > '~'; }, '?');
  const std::int64_t millis = std::chrono::floor<std::chrono::milliseconds>(since.time_since_epoch()).count();
  return Json::object().set("host", ascii).set("pid", pid).set("since_unix_ms", millis).dump();
}

std::string this_process_as_owner() {
  return encode_owner(host_name(), platform().process_id(), platform().wall_time());
}

Contender decode_contender(const KeyValue& kv) {
  Contender contender{.key = kv.key, .lease = kv.lease, .token = Token{number(kv.create_revision)}};
  if (kv.value.size() > kOwnerRecordMax) return contender;
  const auto record = Json::parse(kv.value);
  if (!record) return contender;
  contender.host = (*record)["host"].text();
  const Json& pid = (*record)["pid"];
  if (pid.is_integer() && pid.integer() > 0) contender.pid = pid.integer();
  const Json& since = (*record)["since_unix_ms"];
  if (since.is_integer() && since.integer() >= 0 && since.integer() <= kSinceMillisMax)
    contender.since = std::chrono::system_clock::time_point(std::chrono::milliseconds(since.integer()));
  return contender;
}

void mark_holders(std::vector<Contender>& queue, std::size_t limit) {
  bool writer_ahead = false;
  for (std::size_t i = 0; i < queue.size(); ++i) {
    queue[i].holds = queue[i].shared ? !writer_ahead : i < limit;
    writer_ahead = writer_ahead || !queue[i].shared;
  }
}

bool ends_in_contender_id(std::string_view key) {
  const std::string_view id = key.substr(key.rfind('/') + 1);
  return !id.empty() && id.find_first_not_of("0123456789abcdefABCDEF-") == id.npos;
}

bool is_data_key(const KeyValue& kv) { return kv.lease == LeaseId{} || !ends_in_contender_id(kv.key); }

Error blocked_by_data_key(const std::string& name, const KeyValue& kv) {
  const std::string remedy = kv.key == name + "/limit" ? "a semaphore keeps its limit there; use another name"
                             : name.starts_with("locks/")
                                 ? "use a name with no data below it"
                                 : "use a name with no data below it, such as " + quote_name("locks/" + name);
  return {.code = Code::kFailedPrecondition,
          .message = quote_name(name) + " is blocked by the data key " + quote_name(kv.key) +
                     ": every key below the name counts as a holder; " + remedy};
}

std::optional<ContenderKey> parse_contender_key(const KeyValue& kv) {
  const std::string_view key = kv.key;
  const std::size_t slash = key.rfind('/');
  if (slash == key.npos || kv.lease == LeaseId{}) return std::nullopt;
  const std::string_view parent = key.substr(0, slash);
  const std::string_view id = key.substr(slash + 1);
  const std::string lease = lease_name(kv.lease);
  if (id == lease) return ContenderKey{.name = parent};

  const std::string_view name = parent.substr(0, parent.rfind('/'));
  const bool numbered = id.starts_with(lease + '-') && is_decimal(id.substr(lease.size() + 1));
  if (numbered && parent.ends_with("/holders")) return ContenderKey{.name = name, .kind = LockKind::kSemaphore};
  const bool reads = parent.ends_with("/read");
  const bool timed = id.size() == kNanosecondDigits && is_decimal(id);
  if ((numbered || timed) && (reads || parent.ends_with("/write")))
    return ContenderKey{.name = name, .kind = LockKind::kSharedMutex, .reads = reads};
  return std::nullopt;
}

bool is_marker_key(const KeyValue& kv) {
  const std::string suffix = marker_key("");
  if (!kv.key.ends_with(suffix)) return false;
  if (kv.lease == LeaseId{}) return true;
  KeyValue holder;
  holder.key = kv.key.substr(0, kv.key.size() - suffix.size());
  holder.lease = kv.lease;
  return parse_contender_key(holder).has_value();
}

std::string quote_name(std::string_view text) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  const std::size_t size = truncate_utf8(text, kQuotedNameMax).size();
  std::string quoted = "\"";
  for (const char c : text.substr(0, size)) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte < ' ' || byte == 0x7f) {
      quoted += {'\\', 'x', kDigits[byte / 16], kDigits[byte % 16]};
      continue;
    }
    if (c == '"' || c == '\\') quoted += '\\';
    quoted += c;
  }
  return escape_controls(quoted) + (size < text.size() ? "\"..." : "\"");
}

}  // namespace internal

std::string to_string(const Contender& contender) {
  std::string text = contender.host.empty() ? "an unidentified client" : "host " + internal::quote_name(contender.host);
  if (contender.pid != 0) text += ", pid " + std::to_string(contender.pid);
  if (contender.since) {
    const std::time_t seconds = std::chrono::system_clock::to_time_t(*contender.since);
    std::tm utc{};
    std::array<char, 32> formatted{};
    if (::gmtime_r(&seconds, &utc) != nullptr && std::strftime(formatted.data(), formatted.size(), "%FT%TZ", &utc) != 0)
      text += std::string(", since ") + formatted.data();
  }
  return text + " (key " + internal::quote_name(contender.key) + ")";
}

}  // namespace v1
}  // namespace conclave
