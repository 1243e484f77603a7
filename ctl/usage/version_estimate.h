// Estimates history from the version counters of the live keys, for servers on which a replay is unsafe: etcd loads its
// whole history into memory for a watch that starts in the past. The estimate cannot see deleted keys.
// Failures throw conclave::Exception.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "conclave/client.h"

namespace ctl {

using NextCall = std::function<conclave::CallOptions()>;  // the limits of the next request

// True only if the metrics of an endpoint identify it as Conclave.
bool is_replay_safe(const conclave::ClientOptions& options, const NextCall& call);

// The oldest revision that is not compacted. The user must be allowed to read `key`.
conclave::Revision oldest_revision(const conclave::Client& client, const std::string& key, const NextCall& call);

// Returns how many versions each key of a page has had since `oldest`.
std::vector<std::int64_t> stored_versions(const conclave::Client& client, const std::vector<conclave::KeyValue>& page,
                                          conclave::Revision oldest, const NextCall& call);

}  // namespace ctl
