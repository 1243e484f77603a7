// Logs that a client has begun to use the fallback instead of exactly-once writes.
#pragma once

#include "conclave/result.h"

namespace conclave::inline v1::internal {

class Core;

// Logs one line: information if the server is etcd, and otherwise a warning. `refusal` is the response to the
// registration. Returns at once, but may have to send a request before it logs.
void log_fallback(Core& core, const Error& refusal);

}  // namespace conclave::inline v1::internal
