// etcd sends no response header for defragmentation and leadership transfer, and etcd 3.4 none for alarms.
#pragma once

#include "client/core.h"

namespace conclave::inline v1::internal {

// `field` is the only field that the response may have if it has no header.
inline Result<Reply> headerless_call(const Client& client, const char* path, const Json& body, Effect effect,
                                     const CallOptions& call, const char* field = "") {
  return Access::core(client).call(json_request({.path = path, .headerless_field = field}, body, effect), call);
}

}  // namespace conclave::inline v1::internal
