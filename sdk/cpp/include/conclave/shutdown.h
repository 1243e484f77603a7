// SIGINT and SIGTERM as a stop token. Create it on the first line of main. It installs a handler for both and blocks
// neither, so child processes react to them as usual. The handler may interrupt one call of the application, such as
// poll(), with EINTR. Objects that exist at the same time share one token. A forked child needs its own object: the
// inherited one never fires there, and does not wait.
#pragma once

#include <memory>
#include <stop_token>

#include "conclave/language.h"

namespace conclave {
inline namespace v1 {

class ShutdownSignal {
 public:
  ShutdownSignal();   // throws std::system_error, and installs nothing, if its thread cannot start
  ~ShutdownSignal();  // the last one restores the previous handlers
  ShutdownSignal(const ShutdownSignal&) = delete;
  ShutdownSignal& operator=(const ShutdownSignal&) = delete;

  std::stop_token token() const;
  void wait() const;   // until one of the signals has come
  int signal() const;  // which one; 0: none yet

 private:
  class Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace v1
}  // namespace conclave
