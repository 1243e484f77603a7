// What the members have committed. The invariants are judged against this, not against the SDK's reports.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace sim::sdk {

using Time = std::chrono::nanoseconds;

// One put or deletion. A deletion has the value, lease and create revision that the key had.
struct Change {
  std::string key;
  std::string value = {};
  std::int64_t created = 0;
  std::int64_t revision = 0;
  std::int64_t lease = 0;
  bool deleted = false;

  bool creates() const { return !deleted && created == revision; }
};

struct Commit {
  std::int64_t revision = 0;
  bool by_operator = false;
  std::vector<Change> changes = {};
};

// One line of revisions. A restore starts another History, which shares the revisions of the backup.
class History {
 public:
  std::int64_t revision() const { return static_cast<std::int64_t>(commits_.size()) + 1; }
  const std::vector<Commit>& commits() const { return commits_; }  // the first has revision 2
  const Commit& commit(std::int64_t revision) const { return commits_.at(static_cast<std::size_t>(revision - 2)); }

  // Returns the key as it was at `revision`, or null. Pointers stay valid as long as this object.
  const Change* find(std::string_view key, std::int64_t revision) const;
  // Returns the keys that begin with `prefix` at `revision`, oldest first.
  std::vector<const Change*> range(std::string_view prefix, std::int64_t revision) const;
  // Returns all changes of the keys that begin with `prefix`, in the order of their revisions.
  std::vector<const Change*> changes(std::string_view prefix) const;
  // Returns the puts of `value` into keys that begin with `prefix`, in the order of their revisions.
  std::vector<const Change*> puts(std::string_view prefix, const std::string& value) const;
  // Returns the deletion of the key that was created at `created`, or null.
  const Change* deletion(std::string_view key, std::int64_t created) const;

  void append(Commit commit);  // completes its deletions
  History until(std::int64_t revision) const;

  std::int64_t compacted = 0;    // the highest revision for which a compaction was requested
  std::int64_t restored_at = 1;  // the last revision that it shares with the previous history

 private:
  struct Position {
    std::int64_t revision;
    std::size_t index;
  };
  const Change& at(const Position& position) const { return commit(position.revision).changes[position.index]; }
  const Change* newest(const std::vector<Position>& positions, std::int64_t revision) const;

  std::vector<Commit> commits_;
  std::map<std::string, std::vector<Position>, std::less<>> keys_;
  std::map<std::string, std::vector<Position>> puts_;  // by value
};

}  // namespace sim::sdk
