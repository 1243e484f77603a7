// The `snapshot` stage: makes snapshots for members that lag, and hands them out in chunks to the members that pull.
// It also runs the exports for clients (snapshot_export.h).
//
// Making one stalls nobody (docs/internals/adr/0004-snapshots-as-rows.md): rows of the key-value history never change,
// so only meta and leases are taken from one commit; the rows follow in slices of a ReadTxn each, beside the writes.
// Meanwhile no row is deleted: the hold is in force before that commit is looked at, until the file is whole.
//
// One is made at a time. The newest is kept; older ones go when nobody has pulled from them for a while.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/world.h"
#include "member/data/snapshot_files.h"
#include "member/runtime/failure.h"
#include "member/runtime/stage.h"
#include "member/snapshots/snapshot_chunk.h"
#include "member/snapshots/snapshot_export.h"
#include "member/snapshots/store_copy.h"
#include "snapshot/writer.h"
#include "store/store.h"

namespace member {

class SnapshotMaker final : public Stage {
 public:
  using Parts = SnapshotParts;
  using Made = std::function<void(Result<SnapshotInfo>)>;

  explicit SnapshotMaker(Parts parts);

  // Any thread. `done` hears, on the stage's thread, of a snapshot with an index of at least `index_min`: one that is
  // there, or a new one. kUnavailable: this member itself has not applied so much; kResourceExhausted: no space, or too
  // many ask; else the disk's error. Not called any more once the stage has stopped.
  void ask(uint64_t index_min, Made done);
  // Any thread. A frame of a member that pulls; dropped when too many wait (it asks again).
  void serve(uint64_t from, Bytes request);
  SnapshotExports& exports() { return exports_; }

  Time step() override;
  const char* name() const override { return "snapshot"; }

 private:
  struct Ask {
    uint64_t index_min = 0;
    Made done = {};
  };
  struct Request {
    uint64_t from = 0;
    Bytes frame = {};
  };
  struct MadeFile {
    SnapshotInfo info = {};
    Time told{};  // when somebody was told of it, who may come for it
  };
  Time step_for_peers();
  void hold_compaction(bool& holder, bool held);
  Status look_around();
  void answer_requests();
  void take_asks();
  void answer_asks();
  Status begin();
  Status continue_making();
  Status finish();
  void abandon(const Error& error);
  void remove_file(const Generation& at);
  Time remove_unused();

  Parts parts_;
  SnapshotExports exports_;
  bool exports_hold_ = false;
  bool making_holds_ = false;
  SnapshotChunks chunks_;
  Inbox<Ask> asks_in_;
  Inbox<Request> requests_in_;
  std::vector<Ask> drained_asks_;
  std::vector<Request> drained_requests_;
  std::deque<Ask> asks_;
  std::deque<Request> requests_;  // not answered yet
  bool looked_around_ = false;
  std::vector<MadeFile> made_;  // oldest first

  // The one that is being made.
  std::unique_ptr<StoreCopy> copy_;
  std::unique_ptr<snapshot::Writer> writer_;
  Generation making_;
  Time began_{};
};

}  // namespace member
