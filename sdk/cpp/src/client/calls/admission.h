// Limits the requests for which no thread waits, since each may need a connection. The others wait in order.
#pragma once

#include <cstddef>
#include <functional>
#include <stop_token>

#include "client/calls/request.h"
#include "runtime/limit.h"
#include "runtime/local_queue.h"

namespace conclave::inline v1::internal {

class Core;

// Each group has its own slots, so that a backlog of key-value calls does not delay a recipe, and neither delays the
// SDK's own work, such as the release of a destroyed lock.
struct CallGroup {
  const char* name;
  std::size_t slots = 64;
};
inline constexpr CallGroup kApplicationCalls{"application"};
inline constexpr CallGroup kRecipeCalls{"recipe"};
inline constexpr CallGroup kBackgroundCalls{"background"};
inline constexpr CallGroup kListCalls{"list", 16};  // as many connections as a member's pool keeps

// Passes a slot to `go`: at once, or on the timer thread when one is free. It is occupied while the Turn exists. `go`
// gets an error if the limit or the client ends first, and must not block.
void admit(Core& core, const CallGroup& group, const Limit& limit, std::function<void(Result<Turn>)> go);

// Makes a call in a slot. `done` runs as for Core::start().
void start_admitted(Core& core, const CallGroup& group, Request request, const CallPolicy& policy,
                    const std::stop_token& stop, Done done);

}  // namespace conclave::inline v1::internal
