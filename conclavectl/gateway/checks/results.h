// Stores what a gateway learns about instances, as the gateway's user. Calls with a client block,
// and throw conclave::Exception.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "conclave/client.h"
#include "gateway/checks/probe_series.h"
#include "gateway/support/text.h"

namespace gateway {

void require_result_permission(const conclave::Client& client, const conclave::CallOptions& call = {});

struct Effect {
  enum class Kind : std::uint8_t { kNone, kChanged, kDeregisters };
  Kind kind = Kind::kNone;
  std::string cause = {};  // for the log
};

Effect apply_result(ActiveCheck& check, const ProbeResult& result, std::int64_t now_ms);

// Applies `edit` to the current definition of `probed`, unless that is gone or has moved, and restores a missing
// record. kAborted: the instance changed meanwhile, or the gateway's key in the roster, `prober`, is given and gone.
using Edit = std::function<Effect(StoredDefinition&)>;
void store_edit(const conclave::Client& client, const std::string& prober, const Definition& probed, const Edit& edit,
                const Log& log);

}  // namespace gateway
