// Reads and writes the release data of one prefix, for the duration of one public call.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <vector>

#include "codec/key_space.h"
#include "conclave/config_releases.h"
#include "config/release_layout.h"
#include "runtime/clock.h"

namespace conclave::inline v1::internal::releases {

struct StoredState : StateRecord {
  Revision modified{};  // zero if the key does not exist
};

struct KeyRevisions {
  Revision created{};
  Revision modified{};
};

// A prefix at one revision.
struct Snapshot {
  Revision revision{};
  StoredState state = {};
  std::optional<SchemaRecord> schema = std::nullopt;
  Revision schema_modified{};
  Values values = {};  // the live keys
  std::string digest = {};
  Revision values_modified{};  // the latest put among them
  std::map<std::string, KeyRevisions> revisions = {};
  std::set<std::string> leased = {};
  std::vector<KeyValue> reports = {};  // only if requested; the keys are instance IDs
};

// What became of a transaction whose response was lost.
enum class Verdict : std::uint8_t { kWritten, kNotWritten, kUnknown };

struct Step {
  Txn txn = {};  // its compares must fail once it has been applied
  // After a lost response, `judge` gets the current state and the current value of this key.
  std::string witness = {};
  std::function<Verdict(const StoredState&, const std::optional<KeyValue>&)> judge = nullptr;
  bool aborts = false;  // it withdraws a release, which is allowed even if the keys have another history
};

class Store {
 public:
  Store(const Client& client, std::string prefix, const CallOptions& call);

  const Client& client() const { return client_; }
  const std::string& prefix() const { return prefix_; }
  const Keys& keys() const { return keys_; }
  CallOptions call() const;  // for the next request

  // An error whose message begins with the prefix.
  tl::unexpected<Error> refuse(Code code, const std::string& message) const;

  Result<StoredState> state() const;
  Result<Snapshot> snapshot(bool with_reports = false) const;
  Result<std::vector<KeyValue>> reports(Revision revision) const;
  Result<std::vector<Release>> history() const;

  // These read the latest revision, so compaction cannot affect them. kNotFound if the release is not retained.
  Result<ReleaseRecord> record(std::int64_t number) const;
  Result<Values> content(std::int64_t number, const std::string& digest) const;

  // The retained releases, by the revision that created them.
  Result<std::map<Revision, ReleaseRecord>> records_by_revision() const;

  // Fails if the same keys have releases or a schema under another key prefix. It reads them once per call.
  Status check_sole_history() const;

  // Applies the step at most once, repeating it after a lost response. kAborted if its compares fail.
  Result<Revision> commit(Step step) const;

 private:
  Result<StoredState> state_from(const RangeResult& found) const;
  std::vector<KeyValue> reports_from(std::vector<KeyValue> kvs) const;

  const Client& client_;
  const std::string prefix_;
  const Keys keys_;
  const std::chrono::milliseconds request_timeout_;
  const TimePoint deadline_;
  const std::stop_token stop_;
  mutable bool sole_history_ = false;
};

// Runs a transaction of ranges below `space`. Unlike Client::commit, it is retried after a leader change or a lost
// response.
Result<TxnResult> read_ranges(const Store& store, const KeySpace& space, const Txn& txn);

Release release_from(const ReleaseRecord& record, const StateRecord& state);
std::optional<ReleaseSchema> schema_of(const Snapshot& snapshot);

// A stored record is missing, malformed or too new, as opposed to a failed request.
inline bool is_unreadable_record(const Error& error) {
  return error.code == Code::kNotFound || error.code == Code::kDataLoss || error.code == Code::kUnimplemented;
}

inline std::string release_name(std::int64_t number) { return "release " + std::to_string(number); }

}  // namespace conclave::inline v1::internal::releases
