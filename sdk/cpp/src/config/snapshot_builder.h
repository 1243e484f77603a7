// Turns the layers of a ConfigReloader into its snapshot: decrypts and merges them, and runs `bind` and `validate`.
// Decrypted text goes to the application and nowhere else. For one thread at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "client/core.h"
#include "conclave/config.h"
#include "conclave/config_layers.h"

namespace conclave::inline v1::internal {

class SnapshotBuilder {
 public:
  struct Failure {
    Error why = {};
    std::string thrown = {};      // the type of the application's exception, if it threw one
    bool needs_identity = false;  // another identity may help
  };

  // The arguments must outlive this object.
  SnapshotBuilder(Core& core, const ReloaderHooks& hooks) : core_(core), hooks_(hooks) {}

  // Reads `identity_file`, and returns whether its keys have changed. Once it has had keys, a failure only logs a
  // warning, because the file may be in the middle of a rotation.
  Result<bool> read_identities();

  tl::expected<std::shared_ptr<const void>, Failure> build(std::vector<ConfigLayer> layers, Revision revision,
                                                           ViewSource source, std::uint64_t resets);

  void warn_if_locked_out(const std::vector<ConfigLayer>& running) const;  // after a change of the identities
  std::string mask_secrets(std::string message) const;                     // those of the last two snapshots

 private:
  Result<std::shared_ptr<const void>> call_build(const ConfigSet& set, ViewSource source, std::uint64_t resets,
                                                 std::string& thrown) const;
  void warn_of_identities(const std::string& problem) const;
  void warn_of_empty(const std::vector<ConfigLayer>& layers);
  void warn_of_unread(const ConfigSet& set);

  Core& core_;
  const ReloaderHooks& hooks_;
  std::vector<AgeIdentity> identities_;
  // With an identity, the sets of the last snapshot and of the one before, which on_change gets too.
  ConfigSet current_set_;
  ConfigSet previous_set_;
  // As last logged.
  std::string identity_problem_;
  std::vector<std::string> empty_;
  std::vector<std::string> unread_;
};

}  // namespace conclave::inline v1::internal
