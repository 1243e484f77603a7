// Decides from one sample of a member's delays which StallState it is in. Has no clock and no side effects. The rules
// are in docs/reference/server-behavior.md, under "Stalled members".
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "member/runtime/options.h"
#include "member/runtime/stage.h"
#include "member/runtime/stall.h"
#include "raft/pace.h"

namespace member {

// One way in which work is delayed.
struct WorkDelay {
  enum class Kind : uint8_t {
    kStandstill,            // of work that every request waits for
    kBackgroundStandstill,  // of other work
    kLag,                   // of work that still advances
  };
  Kind kind = Kind::kStandstill;
  Stall::Part part = Stall::Part::kLog;
  Time time{};
  const char* thread = nullptr;  // if it concerns only that stage
};

// Samples are one heartbeat interval apart.
struct StallSample {
  Time now{};
  std::vector<WorkDelay> delays = {};             // causes before their effects
  std::optional<uint64_t> peer_delay_ticks = {};  // see raft::Node
  Time checkpoint_standstill{};                   // the longest since the last checkpoint began
  bool finished_work = false;                     // entries were synced or applied since the previous sample
  bool out_of_space = false;
};

struct StallVerdict {
  StallState state = StallState::kPrompt;
  std::optional<Stall> stall = {};  // set from kStalled on
  raft::Pace pace = {};

  // What the next verdict needs to know of earlier samples.
  Time recent_delay{};
  Time served_at{};   // the last sample below kRefusing
  Time refused_at{};  // the last one from kRefusing on
  Time delayed_at{};  // the last one that was not prompt
  int relapses = 0;   // recoveries that did not last
};

// Returns the verdict that follows `before`, which is default-constructed for the first sample.
StallVerdict judge_stall(const StallVerdict& before, const StallSample& sample, const Options& options);

}  // namespace member
