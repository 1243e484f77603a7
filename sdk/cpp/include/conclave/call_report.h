// What one call to the cluster came to, for `ClientOptions::on_call`: spans of a tracer, statistics of one's own.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

#include "conclave/result.h"
#include "conclave/types.h"

namespace conclave {
inline namespace v1 {

struct CallReport {
  std::string_view method = {};  // "kv/put", "lease/keepalive", ...; for ever valid
  std::string endpoint = {};     // that answered, or was asked last; empty: none was
  int attempts = 0;
  std::optional<Error> error = std::nullopt;  // with its code and outcome; nothing: the call succeeded
  std::chrono::nanoseconds duration{0};       // all attempts and pauses; it ends when the report is made
  // The key or prefix of a key-value call, without the client's key_prefix. For a transaction, it is the first key that
  // it compares, or else uses. A recipe's keys begin with its name, or with "__" and its name. Empty for other calls.
  std::string key = {};
};

// The header of the response to the latest blocking request of this thread, on any client. All zero if it failed.
ResponseHeader last_response_header() noexcept;

}  // namespace v1
}  // namespace conclave
