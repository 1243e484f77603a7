// The only place that interprets the error texts of servers. Other code uses Error::detail.
#include <utility>

#include "codec/codec.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::pair<std::string_view, ErrorCause> kErrorCauses[] = {
    {"etcdserver: no leader", ErrorCause::kMemberCannotServe},
    {"etcdserver: too many requests", ErrorCause::kMemberCannotServe},
    {"etcdserver: not capable", ErrorCause::kMemberCannotServe},
    {"etcdserver: rpc not supported for learner", ErrorCause::kMemberCannotServe},
    {"etcdserver: unhealthy cluster", ErrorCause::kQuorumAtRisk},
    {"etcdserver: re-configuration failed due to not enough started members", ErrorCause::kQuorumAtRisk},
    {"etcdserver: mvcc: required revision has been compacted", ErrorCause::kCompacted},
    {"etcdserver: too many operations in txn request", ErrorCause::kTooManyChanges},
    {"etcdserver: lease already exists", ErrorCause::kLeaseExists},
    {"etcdserver: requested lease not found", ErrorCause::kLeaseNotFound},
    {"etcdserver: authentication is not enabled", ErrorCause::kAuthDisabled},
    {"etcdserver: user name is empty", ErrorCause::kLoginRequired},
    {"etcdserver: invalid auth token", ErrorCause::kInvalidToken},
    {"etcdserver: revision of auth store is old", ErrorCause::kOutdatedToken},
    {"etcdserver: permission denied", ErrorCause::kRoleLacksAccess},
    {"etcdserver: root user does not have root role", ErrorCause::kRootRoleMissing},
    {"etcdserver: role name already exists", ErrorCause::kRoleExists},
};

ErrorCause cause_of(std::string_view text) {
  for (const auto& [known, cause] : kErrorCauses)
    if (text == known) return cause;
  if (text.starts_with("etcdserver: authentication failed")) return ErrorCause::kLoginFailed;
  if (text.starts_with("etcdserver: one request can change ")) return ErrorCause::kTooManyChanges;
  if (text.starts_with("etcdserver: exactly-once writes are not enabled")) return ErrorCause::kNoSuchRoute;
  if (text.starts_with("etcdserver: unknown client ID")) return ErrorCause::kUnknownClient;
  if (text.starts_with("etcdserver: the write was refused or abandoned earlier")) return ErrorCause::kWriteBarred;
  return ErrorCause::kOther;
}

}  // namespace

std::optional<Error> decode_error(const Json& answer) {
  constexpr std::int64_t kLastCode = 16;
  const Json& error = answer["error"].is_object() ? answer["error"] : answer;
  const std::int64_t code = error["code"].integer();
  if (code < 1 || code > kLastCode || !error["message"].is_string()) return std::nullopt;
  Error result{.code = static_cast<Code>(code), .message = error["message"].text()};
  result.detail.cause = cause_of(result.message);
  // An unknown route has the same code as a missing lease or member, but proves nothing about those.
  if (result.code == Code::kNotFound && !result.message.starts_with("etcdserver: ")) {
    result.code = Code::kUnimplemented;
    result.detail.cause = ErrorCause::kNoSuchRoute;
  }
  result.outcome = result.code == Code::kNotFound ? Outcome::kNeverWorks : usual_outcome(result.code);
  return result;
}

bool is_request_too_large(const Error& error) {
  return error.code == Code::kResourceExhausted && error.message.starts_with("grpc: received message larger than max");
}

// A refusal reads "rpc error: code = PermissionDenied desc = etcdserver: permission denied", or has only the last part.
Error decode_cancel_reason(std::string_view reason) {
  constexpr std::string_view kDescription = " desc = ";
  if (const auto at = reason.find(kDescription); reason.starts_with("rpc error: ") && at != reason.npos)
    reason.remove_prefix(at + kDescription.size());
  Error error{.code = Code::kInvalidArgument, .outcome = Outcome::kNeverWorks, .message = std::string(reason)};
  error.detail.cause = cause_of(reason);
  if (error.detail.cause == ErrorCause::kRoleLacksAccess) error.code = Code::kPermissionDenied;
  if (error.detail.cause == ErrorCause::kInvalidToken) error.code = Code::kUnauthenticated;
  return error;
}

// The status 408 alone proves nothing, because a proxy may have forwarded the request. The second text is what the TLS
// ports of Conclave and of Go programs respond to plain HTTP.
PortRefusal decode_port_refusal(int status, std::string_view body) {
  constexpr int kOk = 200;
  constexpr int kRequestTimeout = 408;
  if (status == kRequestTimeout && body.find(kClosingNotice) != body.npos) return PortRefusal::kClosing;
  if (status != kOk && body.starts_with("Client sent an HTTP request to an HTTPS server"))
    return PortRefusal::kTlsRequired;
  return PortRefusal::kNone;
}

// The transports pass on OpenSSL's errors as text.
bool is_missing_tls(std::string_view failure) { return failure.find("wrong version number") != failure.npos; }

Error transport_error(std::string failure, std::string endpoint) {
  Error error{.code = Code::kUnavailable, .message = std::move(failure), .endpoint = std::move(endpoint)};
  if (is_missing_tls(error.message)) error.detail.cause = ErrorCause::kNotTls;
  return error;
}

}  // namespace conclave::inline v1::internal
