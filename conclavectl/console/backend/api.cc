#include "console/backend/api.h"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <absl/strings/numbers.h>
#include <absl/strings/str_cat.h>
#include <openssl/rand.h>

#include <charconv>

namespace console {
namespace {

constexpr int kBodyDepthMax = 8;
constexpr int kBodyElementsMax = 4096;  // names, values and brackets

// etcd reports the first three with the code of an invalid argument.
bool needs_login(const conclave::Error& error) {
  const conclave::ErrorCause cause = error.detail.cause;
  return cause == conclave::ErrorCause::kLoginRequired || cause == conclave::ErrorCause::kOutdatedToken ||
         cause == conclave::ErrorCause::kLoginFailed || error.code == conclave::Code::kUnauthenticated;
}

HttpStatus status_of(const conclave::Error& error) {
  if (needs_login(error)) return HttpStatus::kUnauthorized;
  if (error.outcome == conclave::Outcome::kMayHaveHappened) return HttpStatus::kOutcomeUnknown;
  switch (error.code) {
    case conclave::Code::kPermissionDenied:
      return HttpStatus::kForbidden;
    case conclave::Code::kNotFound:
      return HttpStatus::kNotFound;
    case conclave::Code::kAborted:
      return HttpStatus::kConflict;
    case conclave::Code::kUnavailable:
    case conclave::Code::kDeadlineExceeded:
    case conclave::Code::kCancelled:
      return HttpStatus::kUnavailable;
    default:
      return HttpStatus::kBadRequest;
  }
}

std::string message_of(const conclave::Error& error) {
  constexpr std::string_view kServerPrefix = "etcdserver: ";
  std::string message = error.message.substr(error.message.starts_with(kServerPrefix) ? kServerPrefix.size() : 0);
  if (status_of(error) == HttpStatus::kOutcomeUnknown)
    message += "; the change may have been made, so check the current state before you repeat it";
  return message;
}

ApiError bad_parameter(const std::string& name, const std::string& problem) {
  return {HttpStatus::kBadRequest, "parameter \"" + name + "\" " + problem};
}

}  // namespace

ApiError::ApiError(const conclave::Error& error) : ApiError(status_of(error), message_of(error)) {}

Parameters Parameters::of_query(const serve::Fields& query) {
  auto values = nlohmann::json::object();
  for (const auto& [name, value] : query) values.emplace(name, value);
  return {std::move(values), true};
}

Parameters Parameters::of_body(const std::string& body) {
  // With a callback, the parser rescans a container after each object in it. The element limit keeps its time linear.
  int elements = 0;
  const auto limit = [&elements](int depth, nlohmann::json::parse_event_t /*event*/, nlohmann::json& /*value*/) {
    if (++elements > kBodyElementsMax)
      throw ApiError(HttpStatus::kBadRequest, "the request body has too many elements");
    if (depth > kBodyDepthMax) throw ApiError(HttpStatus::kBadRequest, "the request body is nested too deeply");
    return true;
  };
  auto values = nlohmann::json::parse(body, limit, false);
  if (!values.is_object()) throw ApiError(HttpStatus::kBadRequest, "the request body is not a JSON object");
  return {std::move(values), false};
}

const nlohmann::json& Parameters::json(const std::string& name) const {
  if (!has(name)) throw bad_parameter(name, "is missing");
  return values_[name];
}

std::string Parameters::text(const std::string& name) const {
  if (!json(name).is_string()) throw bad_parameter(name, "must be a string");
  return json(name).get<std::string>();
}

std::string Parameters::key(const std::string& name) const {
  std::string encoded = text(name);
  if (from_query_) return encoded;  // the HTTP server has decoded it
  std::string bytes;
  for (std::size_t at = 0; at < encoded.size(); ++at) {
    auto byte = static_cast<unsigned char>(encoded[at]);
    if (byte == '%') {
      const char* digits = encoded.data() + at + 1;
      if (at + 2 >= encoded.size() || std::from_chars(digits, digits + 2, byte, 16).ptr != digits + 2)
        throw bad_parameter(name, "has a \"%\" without two hexadecimal digits");
      at += 2;
    }
    bytes += static_cast<char>(byte);
  }
  return bytes;
}

std::int64_t Parameters::integer(const std::string& name) const {
  const auto& value = json(name);
  std::int64_t number = -1;
  if (!absl::SimpleAtoi(from_query_ ? text(name) : value.dump(), &number) || number < 0)
    throw bad_parameter(name, "must be a whole number that is not negative");
  return number;
}

std::int64_t Parameters::integer(const std::string& name, std::int64_t fallback) const {
  return has(name) ? integer(name) : fallback;
}

std::string encode_key(std::string_view bytes) {
  constexpr std::string_view kUnreserved = "-_.!~*'()";  // as in JavaScript's encodeURIComponent
  constexpr std::string_view kDigits = "0123456789ABCDEF";
  std::string encoded;
  for (const char c : bytes) {
    const auto byte = static_cast<unsigned char>(c);
    if (absl::ascii_isalnum(byte) || kUnreserved.find(c) != std::string_view::npos) {
      encoded += c;
    } else {
      encoded += {'%', kDigits[byte / 16], kDigits[byte % 16]};
    }
  }
  return encoded;
}

std::string lease_text(conclave::LeaseId lease) { return absl::StrCat(absl::Hex(number(lease), absl::kZeroPad16)); }

std::int64_t unix_millis(std::chrono::system_clock::time_point time) {
  return std::chrono::floor<std::chrono::milliseconds>(time.time_since_epoch()).count();
}

std::string random_token() {
  std::string bytes(24, '\0');
  if (RAND_bytes(reinterpret_cast<unsigned char*>(bytes.data()), static_cast<int>(bytes.size())) != 1)
    throw ApiError(HttpStatus::kInternalError, "the system's random number generator failed");
  return absl::BytesToHexString(bytes);
}

}  // namespace console
