#pragma once

#include <stop_token>
#include <string>
#include <vector>

#include "conclave/age.h"
#include "ctl/backup/store.h"

namespace ctl::backup {

// Downloads, decrypts and verifies the snapshot `name`. Creates the file `path` only if all of that succeeds, and never
// replaces one. Errors throw Failure.
void fetch(Store& store, const std::string& name, const std::vector<conclave::AgeIdentity>& identities,
           const std::string& path, const std::stop_token& stop);

}  // namespace ctl::backup
