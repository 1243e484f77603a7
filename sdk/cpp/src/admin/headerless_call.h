// etcd sends no response header for defragmentation and leadership transfer, and etcd 3.4 none for alarms.
#pragma once

#include "client/core.h"

namespace conclave::inline v1::internal {

// `field` is the only field that the response may have if it has no header.
inline Result<Reply> headerless_call(const Client& client, const char* path, const Json& body, Effect effect,
                                     const CallOptions& call, const char* field = "") {
  if (call.stop.stop_requested()) return fail(Code::kCancelled, "stopped by the caller");
  Core& core = Access::core(client);
  return core.call({.path = path,
                    .body = body.dump(),
                    .effect = effect,
                    .deadline = deadline_of(call, core.call_timeout()),
                    .headerless_field = field},
                   call.stop);
}

}  // namespace conclave::inline v1::internal
