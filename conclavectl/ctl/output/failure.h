// Exit codes and errors. A command fails by throwing Failure, or conclave::Exception through Result::or_throw().
#pragma once

#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>

#include "conclave/result.h"

namespace ctl {

// 0 to 6 and 128 are etcdctl's.
enum class Exit : std::uint8_t {
  kSuccess = 0,
  kError = 1,
  kBadConnection = 2,
  kInvalidInput = 3,
  kBadFeature = 4,
  kInterrupted = 5,
  kIo = 6,
  kMayHaveHappened = 7,
  kFailedAfterBackup = 8,
  kLockBusy = 121,  // far from the codes that a child command is likely to use
  kLockLost = 122,
  kBadArguments = 128,
};

struct ExitMeaning {
  Exit code;
  std::string_view text;
};

inline constexpr ExitMeaning kExitMeanings[] = {
    {Exit::kSuccess, "Success."},
    {Exit::kError, "The cluster rejected the request, or a check failed."},
    {Exit::kBadConnection, "No member served the request in time. Nothing was changed."},
    {Exit::kInvalidInput, "The input is malformed."},
    {Exit::kBadFeature, "An option or its value is not supported."},
    {Exit::kInterrupted, "A signal interrupted the command, or the server ended a watch."},
    {Exit::kIo, "A local file or stream could not be read or written."},
    {Exit::kMayHaveHappened, "A change was sent but not confirmed. Check the state before repeating it."},
    {Exit::kFailedAfterBackup, "A backup was saved, but recording it or deleting old ones failed. Do not repeat it."},
    {Exit::kLockBusy, "The lock was not acquired within --wait."},
    {Exit::kLockLost, "The lock or leadership was lost."},
    {Exit::kBadArguments, "The command line is wrong."},
};

// An empty message prints nothing. To pass on a child's exit code, throw Failure(static_cast<Exit>(code)).
class Failure : public std::runtime_error {
 public:
  explicit Failure(Exit code, const std::string& message = {}) : std::runtime_error(message), code_(code) {}
  Exit code() const { return code_; }

 private:
  Exit code_;
};

// kIo with the message "<action>: <text of errno>".
Failure io_failure(const std::string& action);

Exit exit_code(const conclave::Error& error);
std::string describe(const conclave::Error& error);

// Prints "Error: ..." to stderr and returns the exit code.
Exit report(const std::exception& error);

}  // namespace ctl
