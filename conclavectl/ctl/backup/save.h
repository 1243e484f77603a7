// Streams a current snapshot from a healthy member into a store.
#pragma once

#include <string>
#include <vector>

#include "conclave/age.h"
#include "ctl/backup/store.h"
#include "ctl/cli/context.h"

namespace ctl::backup {

struct Sources {
  std::uint64_t cluster_id = 0;
  std::vector<std::string> endpoints = {};  // not empty; followers first
};

// Returns the endpoints that have a leader and no CORRUPT alarm. Throws if there is none, or they are of two clusters.
Sources find_sources(Context& context);

struct SaveOptions {
  std::string id = {};
  std::string origin = {};
  std::vector<conclave::AgeRecipient> recipients = {};  // empty: no encryption
};

// Stores a backup that holds every write acknowledged before the call, its checksum file and its origin. If a member
// fails, it starts again with the next one. An incomplete or unverified snapshot never becomes visible.
StoredBackup save(Context& context, const Sources& sources, Store& store, const SaveOptions& options);

}  // namespace ctl::backup
