// How native code completes the calls of call.h.
#pragma once

#include <memory>

#include "call.h"
#include "rows.h"

namespace conclave::python {

// Stores the result and wakes the waiters, or destroys it if the call is complete or freed. `error` may be null.
void complete(void* user, const conclave_error* error, Rows rows = {}, std::shared_ptr<void> handle = nullptr);

// Returns true once for each call.
bool claim(conclave_call* call);

}  // namespace conclave::python
