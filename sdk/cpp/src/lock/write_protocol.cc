#include "lock/write_protocol.h"

#include <utility>

#include "client/calls/waits.h"
#include "client/identity/envelope.h"

namespace conclave::inline v1::internal {

Txn txn_of(const Change& change) {
  Txn txn;
  txn.when(compare::mod_revision(change.key) == change.modified);
  for (const Compare& condition : change.when) txn.when(condition);
  for (const Op& op : change.then) txn.then(op);
  for (const Op& op : change.otherwise) txn.otherwise(op);
  return txn;
}

const WriteProtocol& known_protocol(Core& core) {
  return core.identity().supported() ? direct_protocol() : fallback_protocol();
}

Task<Result<const WriteProtocol*>> choose_protocol(Core& core, Limit limit) {
  if (core.identity().registration_due()) {
    auto asked = co_await send_request(core, registration_request(), Purpose::kRecipe, limit);
    if (!asked) co_return fail(std::move(asked.error()));
  }
  co_return &known_protocol(core);
}

Task<Result<Changed>> change_once(Core& core, const Change& change, Limit limit) {
  const auto protocol = co_await choose_protocol(core, limit);
  if (!protocol) co_return fail(protocol.error());
  co_return co_await (*protocol)->change(core, change, limit);
}

Error already_held(const std::string& key, Outcome outcome) {
  return {.code = Code::kAlreadyExists, .outcome = outcome, .message = key + " is held already"};
}

}  // namespace conclave::inline v1::internal
