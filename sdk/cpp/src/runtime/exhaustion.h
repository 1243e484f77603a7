// Reports that the process has run out of threads or file descriptors. Constructors inside the SDK throw
// std::system_error for that, and public functions return it as an error.
#pragma once

#include <cerrno>
#include <string>
#include <string_view>
#include <system_error>

#include "conclave/result.h"

namespace conclave::inline v1::internal {

// Whether an errno value means that the process or the system has no free file descriptor.
inline bool out_of_descriptors(int error) { return error == EMFILE || error == ENFILE; }

// Returns the result of `create`, or kResourceExhausted if it throws std::system_error. `operation` starts the message.
template <class Create>
auto catch_exhaustion(std::string_view operation, Create create) -> decltype(create()) {
  try {
    return create();
  } catch (const std::system_error& error) {
    return fail(Code::kResourceExhausted,
                std::string(operation) + ": " + error.what() + "; check the limits on open files and threads");
  }
}

}  // namespace conclave::inline v1::internal
