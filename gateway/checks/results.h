// Stores the results of active checks, as the gateway's user. Calls with a client block, and throw conclave::Exception.
#pragma once

#include <string>

#include "conclave/client.h"
#include "gateway/definition/definition.h"
#include "gateway/support/text.h"

namespace gateway {

void require_result_permission(const conclave::Client& client, const conclave::CallOptions& call = {});

// Whether `health` differs from the stored result, or ends the registration.
bool has_effect(const ActiveCheck& check, const conclave::Health& health);

// Does nothing if the instance has moved or no longer has the check. kAborted: the instance changed meanwhile, or the
// gateway's key in the roster, `prober`, is gone.
void store_result(const conclave::Client& client, const std::string& prober, const Definition& probed,
                  const ActiveCheck& check, const conclave::Health& health, const Log& log);

}  // namespace gateway
