// The visible files of a synced directory. Each is a relative link to the file of the same name below
// .conclave/current, which also marks it as created by sync. Anything else is never replaced or removed.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <optional>
#include <string>

#include "ctl/sync/directory.h"

namespace ctl {

inline constexpr const char* kCurrentGeneration = "current";

// Names are relative paths that files_of_keys() accepted. Errors throw Failure.
class FileLinks {
 public:
  enum class Place : std::uint8_t {
    kLinked,
    kFree,
    kBlocked,  // by other links of sync: a file must become a directory, or the reverse
  };

  FileLinks(const Directory& root, const Directory& state, mode_t directory_mode)
      : root_(root), state_(state), directory_mode_(directory_mode) {}

  // Throws if something that sync did not create is in the way.
  Place examine(const std::string& name) const;
  // Creates the link, or replaces it so that file watchers notice a change. Clears a blocked place first.
  void link(const std::string& name) const;
  void unlink(const std::string& name) const;  // only if it is a link of sync
  // Applies the directory mode to a subdirectory, or to the root if `name` is empty, unless that would change who can
  // reach something that sync did not create.
  void update_mode(const std::string& name) const;

 private:
  // The deepest existing directory on the way to a file, and the next path component.
  struct Step {
    Directory parent;
    std::string component;
    std::string name;  // of that component, relative to the root
  };
  Step walk(const std::string& name, bool create) const;

  const Directory& root_;
  const Directory& state_;
  const mode_t directory_mode_;
};

}  // namespace ctl
