// Decides whether the next part of a large response may be produced, given the memory held by responses that are being
// assembled or are waiting for a socket.
//
// Each connection has an allowance, which shrinks as the process total grows. A connection that holds nothing may
// always produce one part, so short responses never wait for another client.
//
// Some responses must be complete before their first byte is sent (a gRPC message starts with its length), and can be
// larger than any allowance. These take an overdraft: at most one per connection, accounted separately. No single
// connection can use up either the allowances or the overdrafts.
//
// Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <unordered_map>

#include "http/router/handler.h"

namespace rpc {

using ConnectionId = std::shared_ptr<const http::Peer>;

class ResponseBudget {
 public:
  static constexpr size_t kConnectionBytes = 32 << 20;        // the allowance
  static constexpr size_t kPressureBytes = 64 << 20;          // process total from which the allowance is reduced
  static constexpr size_t kReducedConnectionBytes = 4 << 20;  // the reduced allowance
  static constexpr size_t kProcessBytes = 192 << 20;          // process total from which the allowance is zero
  static constexpr size_t kOverdraftsOfAnySize = 2;
  static constexpr size_t kOverdraftBytes = 128 << 20;  // further overdrafts are granted below this total

  enum class Step : uint8_t {
    kStart,   // the first part
    kStream,  // a later part that is sent immediately
    kGrow,    // a later part that is held until the response is complete
    kRefill,  // the next message of a stream, after the previous one was consumed
    kWhole,   // an entire response of unknown size
  };
  enum class Overdraft : uint8_t { kNone, kGrowing, kComplete };

  // The memory held by one response.
  struct Charge {
    ConnectionId connection;  // null: only counted in bytes(), never delayed
    size_t bytes = 0;
    Overdraft overdraft = Overdraft::kNone;
  };

  bool allows(const Charge& charge, Step step) const;
  void begin(Charge& charge, Step step);  // requires allows(); takes an overdraft if the step needs one
  void resize(Charge& charge, size_t bytes);
  void complete(Charge& charge);  // the response will not grow again

  bool exhausted() const { return allowance() == 0; }
  size_t bytes() const { return bytes_; }

 private:
  struct Account {
    size_t bytes = 0;  // excluding the overdraft
    bool has_overdraft = false;
  };

  Account account_of(const Charge& charge) const;
  size_t allowance() const;
  bool covered(const Charge& charge, Step step) const;
  void update(Charge& charge, size_t bytes, Overdraft overdraft);
  void book(const Charge& charge, bool add);

  std::unordered_map<const http::Peer*, Account> accounts_;  // only connections that hold memory
  size_t bytes_ = 0;
  size_t allowances_used_ = 0;
  size_t overdraft_bytes_ = 0;
  size_t overdrafts_ = 0;
  size_t overdrafts_growing_ = 0;
};

}  // namespace rpc
