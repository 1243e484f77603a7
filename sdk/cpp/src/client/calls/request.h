// What a call sends (Request), and how persistently (CallPolicy).
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "codec/json.h"
#include "codec/key_space.h"
#include "codec/method.h"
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
};

// These fail with kInvalidArgument if the operation cannot be encoded.
Result<Request> range_request(const KeySpace& keys, const RangeOptions& options);
Result<Request> put_request(const KeySpace& keys, std::string_view key, std::string_view value,
                            const PutOptions& options, Effect effect = Effect::kOnce);
Result<Request> delete_request(const KeySpace& keys, std::string_view key, const DeleteOptions& options);
Result<Request> txn_request(const KeySpace& keys, const Txn& txn, Effect effect);  // kNone if it only reads
Result<Request> json_request(const Method& method, const Result<Json>& body, Effect effect);

// Only kApplication counts against the retry budget.
enum class Purpose : std::uint8_t {
  kApplication,
  kRecipe,     // may wait without limit, so an attempt ends after the call timeout
  kRefresh,    // its owner repeats it after a failure: time for two attempts, which never overlap
  kKeepalive,  // its attempts overlap
  kCleanup,    // as kRecipe, and also while the client closes
  kLogin,      // also while the client closes; once sent, it is awaited beyond the deadline while its member is healthy
};

struct CallPolicy {
  CallPolicy(Purpose given, TimePoint until)
      : purpose(given), deadline(until), attempts_overlap(given == Purpose::kKeepalive) {}

  bool survives_close() const { return purpose == Purpose::kCleanup || purpose == Purpose::kLogin; }

  Purpose purpose;
  TimePoint deadline;
  bool attempts_overlap;                                // a timed-out attempt continues beside the next one
  std::optional<std::chrono::nanoseconds> attempt_max;  // unset: as the purpose says
  std::chrono::milliseconds pause_max{2000};            // between two attempts
};

struct Reply {
  Json json;
  std::string endpoint;
  TimePoint sent_at{};     // no later than the sending of the attempt that succeeded
  bool uncertain = false;  // an earlier attempt may have taken effect too
};

using Done = std::function<void(Result<Reply>)>;

}  // namespace conclave::inline v1::internal
