// Result<T>: a value, or an Error that says whether anything happened. Every fallible function of the SDK returns one;
// `or_throw()` turns it into a value or an exception for those who prefer that. The library itself never throws.
#pragma once

#include <concepts>
#include <cstdint>
#include <exception>
#include <memory>
#include <string>
#include <string_view>
#include <tl/expected.hpp>
#include <tuple>
#include <utility>

#include "conclave/language.h"

namespace conclave {
inline namespace v1 {

// gRPC's numbers.
enum class Code : std::uint8_t {
  kCancelled = 1,
  kUnknown = 2,
  kInvalidArgument = 3,
  kDeadlineExceeded = 4,
  kNotFound = 5,
  kAlreadyExists = 6,
  kPermissionDenied = 7,
  kResourceExhausted = 8,
  kFailedPrecondition = 9,
  kAborted = 10,
  kOutOfRange = 11,
  kUnimplemented = 12,
  kInternal = 13,
  kUnavailable = 14,
  kDataLoss = 15,
  kUnauthenticated = 16,
};

// What an error means for the one who asked.
enum class Outcome : std::uint8_t {
  kNothingHappened,  // repeat at will
  kMayHaveHappened,  // look before repeating
  kNeverWorks,       // not as sent: the arguments or the permission are wrong
};

// Distinguishes errors that share a Code. Later versions may add values.
enum class ErrorCause : std::uint8_t {
  kOther,
  kMemberCannotServe,  // it has no leader, is overloaded, is a learner or lacks the capability
  kQuorumAtRisk,       // a membership change was refused
  kCompacted,
  kTooManyChanges,  // in one request
  kLeaseExists,
  kLeaseNotFound,
  kAuthDisabled,
  kLoginRequired,
  kLoginFailed,
  kInvalidToken,
  kOutdatedToken,    // users or roles changed after the login
  kRoleLacksAccess,  // kPermissionDenied from a member, not from a proxy
  kRootRoleMissing,
  kRoleExists,
  kNoSuchRoute,    // the port does not serve this call
  kNotTls,         // an https endpoint responded without TLS
  kUnknownClient,  // the cluster has forgotten the client's identity
  kWriteBarred,    // its sequence number was used up without effect
};

// What a program would otherwise have to parse out of the message.
struct ErrorDetail {
  ErrorCause cause = ErrorCause::kOther;
  int http_status = 0;               // of a response that is not in etcd's format, such as a proxy's
  std::uint32_t line = 0;            // set by the document readers and Schema::check, if it is known
  std::string_view retry_note = {};  // if the retry budget was exhausted, the part of the message that says so
};

namespace internal {
class ErrorText;
}  // namespace internal

struct Error {
  Code code = Code::kUnknown;
  Outcome outcome = Outcome::kNothingHappened;
  std::string message = {};   // the server's text where it gave one
  std::string endpoint = {};  // which member said so; empty if none did
  ErrorDetail detail = {};
  std::shared_ptr<const internal::ErrorText> text = {};  // for the SDK: marks the configuration values in `message`

  // Comparisons and structured bindings cover the first four fields.
  friend bool operator==(const Error& a, const Error& b) noexcept {
    return a.code == b.code && a.outcome == b.outcome && a.message == b.message && a.endpoint == b.endpoint;
  }
  template <std::size_t Index>
  friend auto& get(std::convertible_to<Error> auto&& error) noexcept {
    return std::get<Index>(std::tie(error.code, error.outcome, error.message, error.endpoint));
  }
};

std::string_view to_string(Code code) noexcept;        // "unavailable"
std::string_view to_string(Outcome outcome) noexcept;  // "nothing happened"
std::string to_string(const Error& error);  // "unavailable: etcdserver: no leader (http://a:2379; nothing happened)"

// kNeverWorks for kInvalidArgument, kOutOfRange, kPermissionDenied, kUnauthenticated and kUnimplemented, else
// kNothingHappened.
Outcome usual_outcome(Code code) noexcept;

inline tl::unexpected<Error> fail(Error error) { return tl::unexpected<Error>(std::move(error)); }
inline tl::unexpected<Error> fail(Code code, std::string message, Outcome outcome) {
  return tl::unexpected<Error>(Error{.code = code, .outcome = outcome, .message = std::move(message)});
}
inline tl::unexpected<Error> fail(Code code, std::string message) {
  return fail(code, std::move(message), usual_outcome(code));
}

// What `or_throw()` throws.
class Exception : public std::exception {
 public:
  explicit Exception(Error error) : error_(std::move(error)), text_(to_string(error_)) {}
  const char* what() const noexcept override { return text_.c_str(); }
  const Error& error() const noexcept { return error_; }

 private:
  Error error_;
  std::string text_;
};

namespace internal {
// Writes the error's text to stderr and aborts: someone used the value of a Result that holds an error.
[[noreturn]] void stop_program(const Error& error) noexcept;
// The kInvalidArgument error "subject: cause", in which the values of `cause` stay marked.
tl::unexpected<Error> caused_by(const std::string& subject, const Error& cause);
}  // namespace internal

template <class T>
class [[nodiscard]] Result : public tl::expected<T, Error> {
  using Base = tl::expected<T, Error>;

 public:
  using Base::Base;
  Result(Base other) : Base(std::move(other)) {}

  T& operator*() & { return checked(), Base::operator*(); }
  const T& operator*() const& { return checked(), Base::operator*(); }
  T&& operator*() && { return checked(), std::move(*this).Base::operator*(); }
  T* operator->() { return checked(), Base::operator->(); }
  const T* operator->() const { return checked(), Base::operator->(); }

#if defined(__cpp_exceptions)
  T or_throw() && {
    if (!*this) throw Exception(std::move(this->error()));
    return std::move(*this).Base::operator*();
  }
#endif

 private:
  void checked() const {
    if (!*this) internal::stop_program(this->error());
  }
};

template <>
class [[nodiscard]] Result<void> : public tl::expected<void, Error> {
  using Base = tl::expected<void, Error>;

 public:
  using Base::Base;
  Result(Base other) : Base(std::move(other)) {}

#if defined(__cpp_exceptions)
  void or_throw() && {
    if (!*this) throw Exception(std::move(this->error()));
  }
#endif
};

using Status = Result<void>;

}  // namespace v1
}  // namespace conclave

template <>
struct std::tuple_size<conclave::Error> : std::integral_constant<std::size_t, 4> {};
template <std::size_t Index>
struct std::tuple_element<Index, conclave::Error>
    : std::tuple_element<Index, std::tuple<conclave::Code, conclave::Outcome, std::string, std::string>> {};
