// What the files hold that the options name: certificates, a key, a password. They are read by Client::open and looked
// at again every 2 s, on a thread of their own (the timer thread never waits for a disk). Certificate and key that do
// not fit together, as in the middle of a change, leave what was before in force.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <string>

#include "conclave/client.h"
#include "http/transport.h"
#include "runtime/loop.h"

namespace conclave::inline v1::internal {

class Secrets : public std::enable_shared_from_this<Secrets> {
 public:
  // kInvalidArgument, naming the option, if a file cannot be read or makes no sense.
  static Result<std::shared_ptr<Secrets>> open(const ClientOptions& options);
  explicit Secrets(const ClientOptions& options);

  std::shared_ptr<const TlsTexts> tls() const;
  // `then` runs with the password as it is now: at once, or on the files' thread.
  void password(std::function<void(const std::string&)> then);

  // Told, on the files' thread, when files were taken up and when they cannot be.
  void set_reporter(std::function<void(LogLevel, std::string)> report);
  void stop();

 private:
  void look_later();
  void look();
  void problem(const std::string& text);  // reported once until it changes

  const TlsOptions files_;
  const std::string password_file_;
  mutable std::mutex mutex_;
  std::shared_ptr<const TlsTexts> tls_;
  std::string password_;
  std::function<void(LogLevel, std::string)> report_;
  std::string last_problem_;    // the files' thread only
  std::unique_ptr<Loop> loop_;  // only if there are files
};

}  // namespace conclave::inline v1::internal
