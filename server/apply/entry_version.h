// The version of a conclavepb::Entry is the oldest that can apply it. It grows with any change of what applying an
// entry does; an entry of a newer version stops a member that cannot know what it means.
#pragma once

#include <cstdint>

#include "api/entry.pb.h"

namespace apply {

inline constexpr uint32_t kEntryVersion = 4;  // the newest that this build can apply
inline constexpr uint32_t kFirstEntryVersion = 1;
inline constexpr uint32_t kOnceEntryVersion = 3;
inline constexpr uint32_t kJumpEntryVersion = 4;

inline uint32_t version_of(const conclavepb::Entry& entry) {
  if (entry.has_revision_jump()) return kJumpEntryVersion;
  if (entry.has_identity() || entry.has_client_change()) return kOnceEntryVersion;
  return entry.has_auth_change() || entry.has_login() ? 2 : kFirstEntryVersion;
}

}  // namespace apply
