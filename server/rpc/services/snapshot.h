// Maintenance.Snapshot: the whole state as a stream of blobs that clients put into a file, as `etcdctl snapshot save`
// does. What is in it is docs/internals/format-snapshot.md, filled up with zeros to a multiple of 512 bytes, and the
// SHA-256 of all that, which is how etcd's clients tell that nothing is missing. `conclave snapshot restore` makes a
// member of it.
#pragma once

#include <memory>

#include "http/router/handler.h"
#include "rpc/services/context.h"

namespace rpc {

Result<std::unique_ptr<http::StreamHandler>> send_snapshot(Context& context,
                                                           std::shared_ptr<http::ServerStream> stream);

}  // namespace rpc
