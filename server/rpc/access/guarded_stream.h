// Access control for streams: each request is checked, and a stream that loses its permission ends with the reason.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "rpc/access/gate.h"

namespace rpc {

// Implemented by a handler whose stream carries independent watches. A refusal then ends one watch, not the stream.
class WatchSet {
 public:
  using Check = std::function<Status(const Bytes& key, const Bytes& range_end)>;
  virtual ~WatchSet() = default;
  virtual void refuse_watch(const Error& error) = 0;    // in place of on_message()
  virtual void cancel_refused(const Check& check) = 0;  // on any thread
  virtual size_t watches() const = 0;
};

// The client that has opened a stream.
struct StreamOwner {
  auth::Identity identity;                         // without a user if it is anonymous or not yet recognized
  std::unique_ptr<clients::StreamSlot> slot = {};  // null: the connection is not accounted for
};

// `method` must outlive the stream.
std::unique_ptr<http::StreamHandler> guard_stream(Gate& gate, const std::string& method, AccessRule rule,
                                                  http::StreamStart start, StreamOwner owner,
                                                  std::unique_ptr<http::StreamHandler> handler);

}  // namespace rpc
