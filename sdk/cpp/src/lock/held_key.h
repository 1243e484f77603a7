// The state of a Lock or a Leadership.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "lock/fenced_writer.h"
#include "lock/hold.h"
#include "lock/ownership.h"

namespace conclave::inline v1::internal {

struct HeldKey {
  HeldKey(std::shared_ptr<Handle> client, std::unique_ptr<Hold> acquired)
      : handle(std::move(client)),
        token(Token{acquired->revision()}),
        key(acquired->key()),
        ownership(std::make_shared<Ownership>(*acquired)),
        writer(*acquired),
        hold(std::move(acquired)) {
    ownership->start();
  }
  ~HeldKey() { ownership->end(); }

  Status check_usable(const char* released_message) const {
    if (ownership->session().core().forked()) return fail(Core::forked_error());
    return hold ? Status{} : fail(Code::kAborted, released_message);
  }
  Status release(const CallOptions& call) {
    ownership->end();
    auto removed = hold->remove(call);
    hold = nullptr;  // an unconfirmed removal continues in the background
    return ownership->observe(std::move(removed));
  }

  const std::shared_ptr<Handle> handle;
  const Token token;
  const std::string key;
  const std::shared_ptr<Ownership> ownership;
  FencedWriter writer;
  std::unique_ptr<Hold> hold;  // null once released
};

}  // namespace conclave::inline v1::internal
