// Numbered, immutable releases of the configuration below a prefix: validation, history, rollback, canaries, adoption.
//
//   auto releases = conclave::ConfigReleases::open(client, "config/orders/").or_throw();
//   auto published = releases.publish({.set = {{"app.yaml", text}}}, {.message = "more workers"}).or_throw();
//   auto rollout = releases.wait(published).or_throw();  // rollout.summary: "12 of 12 instances applied release 7"
//
// Each step is one transaction. An error means that nothing was written, unless its outcome is kMayHaveHappened: then
// the cluster stayed unreachable until the deadline, and status() shows the result. Common errors:
//
//   kAborted             a concurrent change; read the status and try again
//   kInvalidArgument     the values fail validation or exceed a limit
//   kFailedPrecondition  a canary is in progress, or the keys belong or may belong to another prefix with releases,
//                        under any ClientOptions::key_prefix
//   kNotFound            the release does not exist or is no longer retained
//   kDataLoss, kUnimplemented  a stored record is malformed or has an unknown version; the message names its key
//
// Link conclave::releases.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "conclave/age.h"
#include "conclave/call.h"
#include "conclave/client.h"
#include "conclave/config_layers.h"
#include "conclave/config_publisher.h"
#include "conclave/result.h"
#include "conclave/types.h"

namespace conclave {
inline namespace v1 {

// With these limits, every step fits the default request size and operation limit of Conclave and etcd.
constexpr std::size_t kReleaseKeysMax = 100;
constexpr std::size_t kReleaseChangesMax = 119;                   // live keys that one release adds, changes or removes
constexpr std::size_t kReleaseBytesMax = std::size_t{512} << 10;  // all names and values; also the limit of a schema
constexpr std::size_t kReleaseNameBytesMax = 256;
constexpr std::size_t kReleaseMessageBytesMax = 4096;
constexpr std::int64_t kReleaseRetentionMax = 1000;

enum class ReleaseState : std::uint8_t { kLive, kCanary, kSuperseded, kAborted };
std::string_view to_string(ReleaseState state) noexcept;  // "live"

struct Release {
  std::int64_t number = 0;  // from 1
  std::string author = {};
  std::int64_t time_ms = 0;  // since 1970, by the publisher's clock
  std::string message = {};
  std::optional<std::int64_t> rollback_of = std::nullopt;
  ReleaseState state = ReleaseState::kLive;
  std::string note = {};         // why it was aborted
  bool has_overwritten = false;  // ConfigReleases::overwritten() has values for it
};

struct ReleaseContent {
  Release release = {};
  ConfigMap values = {};
};

enum class ChangeKind : std::uint8_t { kAdded, kChanged, kRemoved };
std::string_view to_string(ChangeKind kind) noexcept;  // "added"

struct ConfigChange {
  std::string name = {};
  ChangeKind kind = ChangeKind::kChanged;
  std::optional<std::string> before = std::nullopt;
  std::optional<std::string> after = std::nullopt;
};

// The differences between two sets, ordered by name.
std::vector<ConfigChange> diff_config(const ConfigMap& before, const ConfigMap& after);

// Whether the key is named NAME.age and holds an age file.
bool is_encrypted(std::string_view name, std::string_view value);
// Whether the value is encrypted before or after the change, so that comparing its lines is useless.
bool is_encrypted(const ConfigChange& change);

struct ConfigProblem {
  std::string name = {};  // empty if it concerns the whole set
  std::optional<int> line = std::nullopt;
  std::string message = {};  // without the name and the line
};
std::string to_string(const ConfigProblem& problem);  // "app.yaml: line 3: pool.size: 80 is more than 64"

struct ReleaseSchema {
  std::string document = {};  // the name of the document that it describes; empty: all keys as one object
  std::string text = {};      // JSON Schema
  // Check values only as a reloader does, so that `hosts: a` is an array. Set for schemas that version 0.2.0 stored.
  bool coerce = false;
  // Lower layers, as in ConfigOptions::inherits. The schema describes the merge of their live keys and the release, so
  // publishers need permission to read them.
  std::vector<std::string> inherits = {};
};

// Selects, among the instances that accept canaries, `percent` of those that have all `labels`. Set at least one.
struct CanarySelector {
  std::optional<int> percent = std::nullopt;  // 1 to 100
  std::map<std::string, std::string> labels = {};
};

struct CanaryRelease {
  Release release = {};
  CanarySelector selector = {};
  bool live_keys_changed = false;  // by a direct write since the canary started; promote() then needs `force`
};

enum class AdoptionState : std::uint8_t {
  kRejected,
  kPending,
  kDrifted,  // it runs live keys that match no release
  kApplied,
  kGone,  // only from wait(): its report disappeared
};
std::string_view to_string(AdoptionState state) noexcept;  // "rejected"

struct InstanceAdoption {
  std::string id = {};
  std::map<std::string, std::string> labels = {};
  std::optional<std::int64_t> running = std::nullopt;  // unset: its values match no release
  std::optional<std::int64_t> target = std::nullopt;   // the release that it should run
  AdoptionState state = AdoptionState::kPending;
  std::string reason = {};
  bool canary = false;  // the canary selects it
};

struct AdoptionCounts {
  std::size_t total = 0;
  std::size_t applied = 0;
  std::size_t pending = 0;
  std::size_t rejected = 0;
  std::size_t drifted = 0;
  std::size_t gone = 0;
  friend bool operator==(const AdoptionCounts&, const AdoptionCounts&) = default;
};

// A prefix at one revision.
struct ReleaseStatus {
  std::string prefix = {};
  Revision revision{};    // for ConfigEdit::based_on
  ConfigMap values = {};  // the live keys
  std::optional<Release> live = std::nullopt;
  std::optional<CanaryRelease> canary = std::nullopt;
  std::vector<ConfigChange> drift = {};  // from the live release to the live keys; empty without a live release
  std::optional<ReleaseSchema> schema = std::nullopt;
  std::int64_t retention = 0;
  std::vector<InstanceAdoption> instances = {};  // ordered by state, then by ID
  AdoptionCounts adoption = {};                  // all instances, each against its own target
  AdoptionCounts canary_adoption = {};           // those that the canary selects
};

struct ReleasePrefix {
  std::string prefix = {};
  std::optional<Release> live = std::nullopt;
  std::optional<Release> canary = std::nullopt;
  std::string problem = {};  // set if its records are unreadable
};

// What an edit was made from. If the prefix has changed since, the edit fails with kAborted.
struct EditBase {
  // ReleaseStatus::revision. Only changes of this prefix's live keys or release state conflict.
  std::optional<Revision> revision = std::nullopt;
  // The size of ReleaseStatus::values, which keeps the check exact after `revision` is compacted. Without it, an edit
  // then also conflicts wherever it could undo a deletion: if it adds a key, or a key of the live release is missing.
  std::optional<std::size_t> key_count = std::nullopt;
  // This release must be live, without drift. 0: the prefix must have no live release.
  std::optional<std::int64_t> release = std::nullopt;
};

// Changes to the live keys. The release contains all keys that result.
struct ConfigEdit {
  ConfigMap set = {};
  std::set<std::string> remove = {};
  bool replace = false;  // also remove every key that is not in `set`
  EditBase based_on = {};
  bool check_syntax = true;  // false for templates; the schema still applies
  // If not empty, each value of `set` is checked as NAME, encrypted and stored as NAME.age, and `replace` removes only
  // encrypted keys. An age file is not encrypted again. No result or error contains the plain text. Encryption yields
  // new content each time, so change the selector of such a canary with rollback() to its number.
  std::vector<AgeRecipient> encrypt_to = {};
};

// The key that `name` in `edit.set` becomes.
std::string stored_name(const ConfigEdit& edit, const std::string& name);

struct EditCheck {
  std::vector<ConfigProblem> problems = {};  // the edit can be published if there are none
  std::vector<ConfigChange> changes = {};    // from the live keys
  // As in Released.
  std::vector<ConfigProblem> warnings = {};
  std::vector<std::string> overwritten = {};
};

// Without a cluster, checks each layer as its first publish() would, and their merge against the schema. With
// identities, the schema also sees the decrypted values. Only `problems` and `warnings` are set, and their names begin
// with the layer's prefix. kInvalidArgument: there is no layer, or the schema cannot be used.
Result<EditCheck> check_config(const std::vector<ConfigLayer>& layers, const std::optional<ReleaseSchema>& schema = {},
                               const std::vector<AgeIdentity>& identities = {});

// Returns why `conclavectl config sync` could not write the key `name` as a file beside `values`. A release cannot
// add such a key.
std::optional<std::string> file_name_problem(const std::string& name, const ConfigMap& values);

struct ReleaseOptions {
  std::string message = {};
  std::string author = {};                              // empty: ClientOptions::user, or else "OS user@host"
  std::optional<CanarySelector> canary = std::nullopt;  // leave the live keys alone until promote()
  // Run all checks and return the result, but write nothing.
  bool dry_run = false;
  CallOptions call = {};  // for the whole step; without a timeout, three times the client's call_timeout
  bool force = false;     // also change keys that belong, or may belong, to a nested prefix
};

struct PromoteOptions {
  bool force = false;  // overwrite direct writes made since the canary started
  CallOptions call = {};
};

struct SchemaOptions {
  bool force = false;  // store the schema even if the live keys or the canary violate it
  CallOptions call = {};
};

struct Released {
  Release release = {};
  std::vector<ConfigChange> changes = {};    // from the live keys as they were
  bool created = false;                      // false: `release` existed already, with this content
  Revision revision{};                       // the step is visible from this revision on
  std::vector<ConfigProblem> warnings = {};  // probable mistakes that do not prevent a release
  // Keys whose direct changes the step undoes. A canary does so when it is promoted.
  std::vector<std::string> overwritten = {};
};

enum class RolloutOutcome : std::uint8_t {
  kApplied,      // by every instance that should run it, and by at least one
  kFailed,       // an instance rejected it, runs directly written values, or disappeared
  kTimedOut,     // instances are still pending
  kNoInstances,  // no instance reports, or the canary selects none: nothing was verified
  kSuperseded,   // another publisher replaced or aborted the release
};
std::string_view to_string(RolloutOutcome outcome) noexcept;  // "timed out"

struct Rollout {
  RolloutOutcome outcome = RolloutOutcome::kTimedOut;
  std::string summary = {};                      // "12 of 12 instances applied release 7"
  std::vector<InstanceAdoption> instances = {};  // those that should run the release, ordered by state, then by ID
  AdoptionCounts counts = {};
  bool aborted = false;  // wait() aborted the release, and the previous values are live
};

struct RolloutOptions {
  std::chrono::milliseconds timeout = std::chrono::seconds(30);
  bool abort_on_failure = true;                                      // see ConfigReleases::wait
  std::function<void(const AdoptionCounts&)> on_progress = nullptr;  // in the calling thread, when a count changes
  std::stop_token stop = {};                                         // kCancelled; the release stays as it is
};

// Cheap to copy; safe from all threads.
class [[nodiscard]] ConfigReleases {
 public:
  // Sends no request. A prefix that ends in a letter or digit gets a final "/". kInvalidArgument: it is empty, is
  // longer than 256 bytes, contains "#" or overlaps "/config-releases/".
  static Result<ConfigReleases> open(const Client& client, std::string_view prefix);

  // The prefixes that have releases, a schema or reporting instances, among those that the user may read.
  static Result<std::vector<ReleasePrefix>> list(const Client& client, const CallOptions& call = {});

  const std::string& prefix() const { return prefix_; }

  // Also succeeds for a prefix without keys or releases. kFailedPrecondition: it has more than 1,000 keys.
  Result<ReleaseStatus> status(const CallOptions& call = {}) const;
  Result<std::vector<Release>> history(const CallOptions& call = {}) const;  // newest first
  Result<ReleaseContent> get(std::int64_t number, const CallOptions& call = {}) const;
  // The directly written values that this release replaced or removed. They are retained as long as the release.
  Result<ConfigMap> overwritten(std::int64_t number, const CallOptions& call = {}) const;

  // Checks limits, syntax and the schema, and writes nothing. A changed key whose name ends in .json, .yaml, .yml,
  // .toml, .properties or .env, in any letter case, must be well-formed, as must an age file under the name NAME.age.
  // A reloader may still reject it.
  Result<EditCheck> check(const ConfigEdit& edit, const CallOptions& call = {}) const;

  // Checks the edit and writes the release together with the live keys. An edit that changes nothing creates no
  // release, unless there is drift to record. During a canary, only the canary's own content is accepted, to change the
  // selector.
  Result<Released> publish(const ConfigEdit& edit, const ReleaseOptions& options = {}) const;
  // Publishes the content of release `number` as a new release. Only the schema is checked again.
  Result<Released> rollback(std::int64_t number, const ReleaseOptions& options = {},
                            const EditBase& based_on = {}) const;

  // `number` is the canary that the caller means: kAborted if it is not the current one. Unset: the current one.
  Result<Released> promote(std::optional<std::int64_t> number = std::nullopt, const PromoteOptions& options = {}) const;
  Result<Release> abort(std::optional<std::int64_t> number = std::nullopt, std::string_view reason = {},
                        const CallOptions& call = {}) const;

  // Waits for the reporting instances that should run the release. Success is `outcome == RolloutOutcome::kApplied`.
  // A canary is aborted as soon as an instance rejects it or disappears. A live release is aborted if an instance
  // rejects it that was not rejecting the previous values: `released.changes` are undone and the previous release is
  // live again, unless another client has changed the prefix since.
  Result<Rollout> wait(const Released& released, const RolloutOptions& options = {}) const;

  Result<std::optional<ReleaseSchema>> schema(const CallOptions& call = {}) const;
  Status set_schema(const ReleaseSchema& schema, const SchemaOptions& options = {}) const;
  Result<bool> remove_schema(const CallOptions& call = {}) const;  // false: there was none

  // Retains the newest `count` releases (default: 50) and deletes the others now. The live release, the one that was
  // live before it and the canary are always retained.
  Status set_retention(std::int64_t count, const CallOptions& call = {}) const;

 private:
  ConfigReleases(Client client, std::string prefix) : client_(std::move(client)), prefix_(std::move(prefix)) {}

  Client client_;
  std::string prefix_;
};

}  // namespace v1
}  // namespace conclave
