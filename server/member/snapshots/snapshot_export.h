// Snapshots for clients and scheduled backups. Each is encoded from the store as its reader requests pieces, so it
// normally needs no disk space. A reader that is too slow to keep a compaction or a replaced store waiting gets the
// rest from a temporary file instead.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/world.h"
#include "member/runtime/failure.h"
#include "member/runtime/saved_stream.h"
#include "member/runtime/stage.h"
#include "store/store.h"

namespace member {

struct SnapshotParts {
  Clock& clock;
  Failure& failure;
  Disk& disk;
  std::function<std::shared_ptr<store::Store>()> store;  // returns the active generation
  std::string data_dir;
  uint64_t cluster_id = 0;
  // Applier::hold_compaction, and a wake of the apply stage's slices when it ends.
  std::function<void(bool)> hold_compaction;
  std::function<bool(uint64_t to, Bytes frame)> send;                    // in the lane of snapshots; false: dropped
  std::function<void(uint64_t member)> snapshot_gone = [](uint64_t) {};  // it asked for one that cannot be read
};

class SnapshotExports {
 public:
  using Opened = std::function<void(Result<SavedStreamPtr>)>;
  using Piece = std::function<void(Result<Bytes>)>;

  // `stage` calls step(), and is woken for each request. `hold_compaction` replaces the one in `parts`.
  SnapshotExports(Stage& stage, SnapshotParts parts, std::function<void(bool)> hold_compaction);
  ~SnapshotExports();

  // Any thread. See Member::save() and Member::read_saved().
  void open(uint64_t index_min, Opened done);
  void read(const SavedStream& stream, Piece done);

  Time step();

 private:
  class Export;
  struct Request {
    uint64_t index_min = 0;
    Opened opened = {};  // either this, or the next two
    uint64_t stream = 0;
    Piece piece = {};
  };
  void handle(Request& request);
  Result<Time> advance(Export& one);
  Result<bool> blocks_others(const Export& one) const;
  void report(const Error& error);

  SnapshotParts parts_;
  Inbox<Request> inbox_;
  std::vector<Request> drained_;
  std::vector<std::unique_ptr<Export>> exports_;
  uint64_t last_id_ = 0;
};

}  // namespace member
