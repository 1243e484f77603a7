// Refuses a write transaction whose compares would read too much. This happens before it is proposed: once it is in the
// log, every member must evaluate them.
#pragma once

#include <functional>
#include <memory>

#include "rpc/services/context.h"

namespace rpc {

// Either fails the call, or passes it to `proceed`, possibly later and on another thread. `txn` is well-formed, and is
// not read after that.
void check_compares(Context& context, std::shared_ptr<const etcdserverpb::TxnRequest> txn, http::UnaryCall call,
                    std::function<void(http::UnaryCall&)> proceed);

}  // namespace rpc
