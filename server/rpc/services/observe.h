// Observe: the leader of an election, and each change of it: a new value, or another leader. Values that follow each
// other quickly may be left out while nobody leads; the latest one is always told.
#pragma once

#include <memory>

#include "http/router/handler.h"
#include "rpc/services/context.h"

namespace rpc {

Result<std::unique_ptr<http::StreamHandler>> observe(Context& context, std::shared_ptr<http::ServerStream> stream);

}  // namespace rpc
