// The keys and records of config releases, shared by publishers and reloaders. docs/internals/format-releases.md
// specifies them.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/result.h"

namespace conclave::inline v1::internal::releases {

using Values = std::map<std::string, std::string, std::less<>>;  // by what follows the prefix
using Labels = std::map<std::string, std::string>;

constexpr std::string_view kRoot = "/config-releases/v1/";
constexpr std::size_t kPrefixBytesMax = 256;
constexpr std::int64_t kDefaultKeep = 50;

// Whether a prefix can end in this byte. After a letter or digit it would also cover "config/orders-eu/".
bool ends_prefix(char last);

// The prefix whose releases `prefix` refers to: "config/orders" becomes "config/orders/". kInvalidArgument if it is
// empty or too long, contains '#', or overlaps the release data.
Result<std::string> managed_prefix(std::string_view prefix);

// The keys of one managed prefix.
class Keys {
 public:
  explicit Keys(std::string_view prefix) : base_(std::string(kRoot).append(prefix).append("#")) {}

  const std::string& base() const { return base_; }  // all of the following begin with it
  std::string state() const { return base_ + "state"; }
  std::string schema() const { return base_ + "schema"; }
  std::string releases() const { return base_ + "release/"; }
  std::string release(std::int64_t number) const;
  std::string content(std::int64_t number) const;
  // Followed by a name. It sorts between content(number) and the next content, so retention deletes them together.
  std::string overwritten(std::int64_t number, const std::string& digest) const {
    return content(number) + "/" + digest + "/";
  }
  std::string instances() const { return base_ + "instance/"; }
  std::string instance(std::string_view id) const { return instances().append(id); }

 private:
  std::string base_;
};

// Identifies a set of values: SHA-256 in hexadecimal.
std::string digest_of(const Values& values);

// An instance is selected if it has all labels and its bucket is below the percentage.
struct Selector {
  int percent = 100;
  Labels labels = {};
  friend bool operator==(const Selector&, const Selector&) = default;
};
int bucket_of(std::string_view instance_id);  // 0 to 99; depends on nothing but the ID
bool selects(const Selector& selector, std::string_view instance_id, const Labels& labels);

struct CanaryRecord {
  std::int64_t number = 0;
  std::string digest = {};       // of its content
  std::string base_digest = {};  // of the live keys when it started
  Selector selector = {};
  friend bool operator==(const CanaryRecord&, const CanaryRecord&) = default;
};

// A missing key means StateRecord{}. Release number 0 means "none" in all records.
struct StateRecord {
  std::int64_t live = 0;
  std::string digest = {};    // of the live release's content
  std::int64_t previous = 0;  // the release that was live before
  std::int64_t last = 0;      // the highest number used
  std::int64_t keep = kDefaultKeep;
  std::optional<CanaryRecord> canary = std::nullopt;
  friend bool operator==(const StateRecord&, const StateRecord&) = default;
};

struct ReleaseRecord {
  std::int64_t number = 0;
  std::string author = {};
  std::int64_t time_ms = 0;  // since 1970, by the publisher's clock
  std::string message = {};
  std::string digest = {};
  std::string token = {};  // random; lets a publisher recognize its own write after a lost response
  std::int64_t rollback_of = 0;
  std::optional<std::string> aborted = std::nullopt;  // the reason
  std::string overwritten = {};  // the digest of the directly written values that it replaced, if any
  friend bool operator==(const ReleaseRecord&, const ReleaseRecord&) = default;
};

struct SchemaRecord {
  std::string document = {};  // empty: the schema describes the keys as one object
  std::string text = {};
  bool typed = false;                      // false: values are coerced, as reloaders do
  std::vector<std::string> inherits = {};  // the prefixes whose live keys are merged below the values
  friend bool operator==(const SchemaRecord&, const SchemaRecord&) = default;
};

struct Rejection {
  std::int64_t release = 0;  // 0: live keys that match no release
  std::string digest = {};   // of the rejected values
  std::string reason = {};
  friend bool operator==(const Rejection&, const Rejection&) = default;
};

// What an instance stores under Keys::instance(id), with a lease.
struct ReportRecord {
  Labels labels = {};
  bool accepts_canary = false;
  std::int64_t release = 0;  // the release that it runs; 0 if its values match none
  std::string digest = {};   // of the values that it runs; empty if it has none yet
  // Set while the newest values offered to it are rejected.
  std::optional<Rejection> rejected = std::nullopt;
  friend bool operator==(const ReportRecord&, const ReportRecord&) = default;
};

// Labels, names and other texts must be UTF-8. A rejection's reason may be anything: it is escaped and cut to 1 KiB.
std::string encode(const StateRecord& state);
std::string encode(const ReleaseRecord& release);
std::string encode(const SchemaRecord& schema);
std::string encode(const ReportRecord& report);
std::string encode_content(const Values& values);

// kUnimplemented: the record has an unknown version. kDataLoss: it is malformed. Unknown members are ignored.
Result<StateRecord> decode_state(std::string_view text);
Result<ReleaseRecord> decode_release(std::string_view text);
Result<SchemaRecord> decode_schema(std::string_view text);
Result<ReportRecord> decode_report(std::string_view text);
Result<Values> decode_content(std::string_view text);  // the caller compares digest_of() with the expected digest

}  // namespace conclave::inline v1::internal::releases
