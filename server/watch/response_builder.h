// Makes watch responses from deliveries, a bounded piece at a time.
#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "mvcc/mvcc.h"
#include "watch/delivery.h"
#include "watch/hub.h"

namespace watch {

// Any thread.
class ResponseBuilder {
 public:
  // A delivery with more events is large if their previous values must be read.
  static constexpr size_t kPreviousReadsMax = 1024;

  ResponseBuilder(mvcc::Mvcc& mvcc, size_t response_bytes) : mvcc_(mvcc), response_bytes_(response_bytes) {}
  void set_header(std::function<void(etcdserverpb::ResponseHeader*)> fill) { fill_ = std::move(fill); }

  // Requires delivery->wanted_by(shape). Builds the response if there is only one and it is cheap, and otherwise sets
  // Response::large.
  ResponsePtr build(const DeliveryPtr& delivery, const Shape& shape) const;
  // An answer that carries no events: header.revision (none if 0) and watch id; `set` adds the rest.
  template <class Set>
  ResponsePtr answer(int64_t revision, int64_t watch_id, Set&& set) const {
    auto response = std::make_shared<Response>();
    head(&response->message, revision, watch_id);
    set(&response->message);
    return response;
  }

 private:
  class Cursor;
  void head(etcdserverpb::WatchResponse* message, int64_t revision, int64_t watch_id) const;
  ResponsePtr make(const DeliveryPtr& delivery, const Shape& shape, bool shared) const;

  mvcc::Mvcc& mvcc_;
  const size_t response_bytes_;
  std::function<void(etcdserverpb::ResponseHeader*)> fill_;
};

}  // namespace watch
