// Lists the locks that are in use, without knowing their names and without a session.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/call.h"
#include "conclave/client.h"
#include "conclave/contender.h"
#include "conclave/result.h"

namespace conclave {
inline namespace v1 {

// An Election has the keys of a Mutex, and is listed as one.
enum class LockKind : std::uint8_t { kMutex, kSharedMutex, kSemaphore };

struct LockQueue {
  std::string name = {};
  LockKind kind = LockKind::kMutex;
  std::vector<Contender> contenders = {};    // in the order of arrival
  std::map<Token, std::string> values = {};  // of the candidates of an Election; empty for a lock
};

// Returns the locks whose names begin with `prefix`, sorted by name, at one revision. It recognizes the keys of
// this SDK and of etcd's Go client. The timeout applies to each request.
Result<std::vector<LockQueue>> list_locks(const Client& client, std::string_view prefix, const CallOptions& call = {});

}  // namespace v1
}  // namespace conclave
