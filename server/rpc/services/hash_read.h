// The HashKV and Hash methods. mvcc/kv_hash.h defines the hash.
#pragma once

#include "rpc/services/context.h"

namespace rpc {

void hash_kv(Context& context, http::UnaryCall call);
void hash(Context& context, http::UnaryCall call);

}  // namespace rpc
