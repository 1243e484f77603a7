// Describes a member whose work does not advance (member/stages/stall_rules.h).
#pragma once

#include <cstdint>
#include <string>

namespace member {

// Each state has the effects of those before it.
enum class StallState : uint8_t {
  kPrompt,
  kSlow,      // avoids campaigns, and transfers leadership to a faster member
  kStalled,   // reports a Stall, and is not ready
  kRefusing,  // refuses clients, because a faster member can serve them
  kEvicting,  // also ends the streams that do not require a leader
};

struct Stall {
  enum class Part : uint8_t { kLog, kStore, kReplication };

  StallState state = StallState::kStalled;  // or a later one
  Part part = Part::kLog;
  std::string message;         // starts with "member is stalled: ", which tools look for
  bool needs_restart = false;  // the work has hung for long, and the cause is neither a peer nor a full disk
};

}  // namespace member
