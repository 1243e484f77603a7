#include "ctl/output/failure.h"

#include <cerrno>
#include <system_error>

#include "ctl/output/text.h"

namespace ctl {

using conclave::ErrorCause;

Failure io_failure(const std::string& action) {
  const std::string cause = std::generic_category().message(errno);
  return Failure(Exit::kIo, action + ": " + cause);
}

Exit exit_code(const conclave::Error& error) {
  if (error.detail.cause == ErrorCause::kNoSuchRoute) return Exit::kBadConnection;
  if (error.outcome == conclave::Outcome::kMayHaveHappened) return Exit::kMayHaveHappened;
  switch (error.code) {
    case conclave::Code::kUnavailable:
    case conclave::Code::kDeadlineExceeded:
      return Exit::kBadConnection;
    case conclave::Code::kCancelled:
      return Exit::kInterrupted;
    default:
      return Exit::kError;
  }
}

std::string describe(const conclave::Error& error) {
  const Exit code = exit_code(error);
  const conclave::ErrorDetail& detail = error.detail;
  std::string text = error.message;
  // The retry budget matters to a program that keeps running. Here it would read like a limit of the server.
  if (!detail.retry_note.empty()) text = text.substr(0, text.find(detail.retry_note));
  if (!error.endpoint.empty() && (code == Exit::kBadConnection || code == Exit::kMayHaveHappened))
    text = error.endpoint + ": " + text;
  const bool known_to_be_applied = error.message.starts_with("etcdserver: the request was applied");
  if (code == Exit::kMayHaveHappened && !known_to_be_applied)
    text += "; the change may have been applied, so check before repeating it";
  if (detail.cause == ErrorCause::kNoSuchRoute) text += "; this is not a client port, or the server lacks this call";
  if (detail.cause == ErrorCause::kLoginRequired) text += "; authentication is enabled, so log in with --user";
  return text;
}

Exit report(const std::exception& error) {
  std::string message = error.what();
  Exit code = Exit::kError;
  if (const auto* failure = dynamic_cast<const Failure*>(&error)) code = failure->code();
  if (const auto* sdk = dynamic_cast<const conclave::Exception*>(&error)) {
    code = exit_code(sdk->error());
    message = describe(sdk->error());
  }
  if (!message.empty()) print_diagnostic("Error: " + message);
  return code;
}

}  // namespace ctl
