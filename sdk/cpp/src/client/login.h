// The user's token: asked for when the first request needs it, again when a member says that it is no good. One for the
// client, as members know each other's. Safe from all threads.
//
// At most one login is in flight. After a failure, requests wait for a back-off, which a changed password ends early.
#pragma once

#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "client/calls/request.h"
#include "http/transport.h"
#include "runtime/clock.h"
#include "runtime/retry.h"

namespace conclave::inline v1::internal {

class Core;
class Secrets;

class Login : public Authorization, public std::enable_shared_from_this<Login> {
 public:
  static constexpr std::size_t kWaitingMax = 4096;

  Login(std::string user, std::shared_ptr<Secrets> secrets) : user_(std::move(user)), secrets_(std::move(secrets)) {}

  const std::string& user() const { return user_; }
  void attach(std::weak_ptr<Core> core) { core_ = std::move(core); }  // before the first get()
  void get(bool lasting, Then then) override;
  void stream_broke() override;
  // Whether an error means that the token should be another one.
  static bool concerns(const Error& error);
  // Whether a request was refused for its credentials, so that a later login may help.
  static bool caused(const Error& error) { return concerns(error) || error.detail.cause == ErrorCause::kLoginFailed; }
  bool needed();          // whether get() would wait for a login
  Error timeout_error();  // for a call whose deadline expires during that wait
  // A request that began at `since` got such an error. False: the token is newer than that; the member may not have
  // heard of it yet.
  bool renew(TimePoint since);
  void end();  // whoever waits for a token is refused

 private:
  struct Waiting {
    bool lasting;
    Then then;
  };
  void read_password();
  void ask(const std::string& password);
  void on_answer(Result<Reply> reply);
  static void tell(const std::deque<Waiting>& waiting, const Answer& answer, const std::string& failure);

  const std::string user_;
  const std::shared_ptr<Secrets> secrets_;
  std::weak_ptr<Core> core_;

  std::mutex mutex_;
  std::string token_;  // empty: the server wants none
  bool known_ = false;
  bool asking_ = false;
  bool ended_ = false;
  TimePoint obtained_at_{};
  TimePoint doubted_at_{};  // streams need a newer one
  std::deque<Waiting> waiting_;
  std::optional<Error> last_error_;  // unset after a successful login
  std::string tried_password_;
  Backoff backoff_;
  TimePoint retry_at_{};  // tried_password_ is not sent again before this
};

}  // namespace conclave::inline v1::internal
