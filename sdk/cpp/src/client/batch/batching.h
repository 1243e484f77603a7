// Sends concurrent KV calls to a member in one request (POST /v3/kv/batch), which saves most of their system calls on
// both sides. A call waits for others only while several are in flight to its member, and for at most 4 ms.
//
// The calls stay independent: each has its own response, deadline and outcome. Thread-safe.
#pragma once

#include <array>
#include <cstddef>
#include <memory>

#include "client/members/endpoints.h"
#include "http/transport.h"
#include "runtime/guarded.h"

namespace conclave::inline v1::internal {

class BatchLane;
class Core;
struct Request;

class Batching {
 public:
  explicit Batching(Core& core) : core_(core) {}

  // As Member::post. Requests of other kinds, and those to etcd or an older member, are sent alone.
  std::shared_ptr<Exchange> post(std::size_t endpoint, const Request& request, HttpDone done);

 private:
  Core& core_;
  AnnotatedMutex mutex_;
  // Two per endpoint, so that reads do not wait for the commit of a write.
  std::array<std::shared_ptr<BatchLane>, 2 * kEndpointsMax> lanes_ CONCLAVE_GUARDED_BY(mutex_);
};

}  // namespace conclave::inline v1::internal
