// What a call sends (Request), and how persistently (CallPolicy).
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "codec/json.h"
#include "codec/key_space.h"
#include "codec/method.h"
#include "codec/response.h"
#include "conclave/kv.h"
#include "conclave/result.h"
#include "conclave/txn.h"
#include "runtime/clock.h"

namespace conclave::inline v1::internal {

// What repeating a request does. Where the cluster supports exactly-once writes, OnceCall repeats both kinds of writes
// safely, and they differ only once the cluster has forgotten the client.
enum class Effect : std::uint8_t {
  kNone,        // a read, which is repeated freely
  kOnce,        // a write that is repeated only while nothing can have happened
  kIdempotent,  // a write that may be applied twice; Reply::uncertain says whether it was sent twice
};

struct Request {
  Method method = {};
  std::string body = {};
  Effect effect = Effect::kNone;
  bool linearizable = false;  // the revision of its response is the cluster's latest, not only the member's
  bool batchable = false;
  bool returns_keys = false;  // a write whose response may hold keys and values
  // Of an envelope, as in its Ticket.
  std::uint64_t registration = 0;
  std::uint64_t sequence = 0;
  std::string key = {};  // for its CallReport
};

// These fail with kInvalidArgument if the operation cannot be encoded.
Result<Request> range_request(const KeySpace& keys, const RangeOptions& options);
Result<Request> put_request(const KeySpace& keys, std::string_view key, std::string_view value,
                            const PutOptions& options, Effect effect = Effect::kOnce);
Result<Request> delete_request(const KeySpace& keys, std::string_view key, const DeleteOptions& options);
Result<Request> txn_request(const KeySpace& keys, const Txn& txn, Effect effect);  // kNone if it only reads
Result<Request> json_request(const Method& method, const Result<Json>& body, Effect effect);

// choose_retry_policy() has the details.
enum class Purpose : std::uint8_t {
  kApplication,  // the only one that counts against the retry budget
  kRecipe,
  kRefresh,  // its owner repeats it after a failure
  kCleanup,  // also while the client closes
  kLogin,    // likewise; the deadline ends only the retries after failures
};

struct CallPolicy {
  CallPolicy(Purpose given, TimePoint until) : purpose(given), deadline(until) {}

  bool survives_close() const { return purpose == Purpose::kCleanup || purpose == Purpose::kLogin; }
  bool insists() const { return survives_close() && deadline == kNever; }  // also a proxy's refusal is retried

  Purpose purpose;
  TimePoint deadline;
  // The silence before the first copy, if not the usual one, and the most before any copy.
  std::optional<std::chrono::nanoseconds> first_delay;
  std::chrono::nanoseconds delay_max = std::chrono::nanoseconds::max();
  std::chrono::milliseconds pause_max{2000};  // after a failure
};

struct Reply : Response {
  explicit Reply(Response response = {}) : Response(std::move(response)) {}

  std::string endpoint;
  TimePoint sent_at{};     // no later than the sending of the attempt that succeeded
  bool uncertain = false;  // an earlier attempt may have taken effect too
};

using Done = std::function<void(Result<Reply>)>;

}  // namespace conclave::inline v1::internal
