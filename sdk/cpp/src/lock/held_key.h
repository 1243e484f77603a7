// The state of a Lock or a Leadership.
#pragma once

#include <atomic>
#include <memory>
#include <string>

#include "lock/fenced_writer.h"
#include "lock/hold.h"
#include "lock/ownership.h"

namespace conclave::inline v1::internal {

// Thread-safe. `released_message` is the error of a call after the release.
class HeldKey {
 public:
  HeldKey(std::shared_ptr<Handle> client, std::unique_ptr<Hold> acquired);
  ~HeldKey() { ownership->end(); }

  Status check_usable(const char* released_message) const;
  Status release(const char* released_message, const CallOptions& call);
  Result<TxnResult> commit_and_release(const char* released_message, const Txn& txn, const CallOptions& call);

  const std::shared_ptr<Handle> handle;
  const Token token;
  const std::string key;
  const std::shared_ptr<Ownership> ownership;
  FencedWriter writer;

 private:
  Status begin_release(const char* released_message);
  Status remove(const CallOptions& call);
  void finish_release();

  std::atomic<bool> releasing_{false};
  std::atomic<bool> released_{false};
  std::unique_ptr<Hold> hold_;  // belongs to the caller that set `releasing_`
};

}  // namespace conclave::inline v1::internal
