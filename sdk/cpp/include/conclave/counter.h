// A number that many programs change.
//
//   Counter tickets{client, "counters/tickets"};
//   auto mine = tickets.add(1);  // 1, 2, 3 ... each to one caller
//
// The key `<name>` holds it as decimal text, so that everybody can read it, set it (client.put) or begin anew
// (client.del). Each add counts exactly once. On a cluster without exactly-once writes, `__<name>` holds receipts.
#pragma once

#include <cstdint>
#include <string>

#include "conclave/call.h"
#include "conclave/client.h"
#include "conclave/result.h"

namespace conclave {
inline namespace v1 {

// Safe from all threads.
class Counter {
 public:
  Counter(const Client& client, std::string name);

  // Gives the new value. A counter that does not exist begins at 0. kOutOfRange: it would leave 64 bits.
  // kFailedPrecondition: the key holds something else than a number. Many at once wait for each other, until the
  // deadline (kDeadlineExceeded): a few hundred changes a second are what one counter can do.
  Result<std::int64_t> add(std::int64_t delta, CallOptions call = {}) const;
  Result<std::int64_t> value(CallOptions call = {}) const;

 private:
  friend struct internal::Access;
  Client client_;
  std::string name_;
};

}  // namespace v1
}  // namespace conclave
