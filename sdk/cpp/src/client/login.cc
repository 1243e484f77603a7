#include "client/login.h"

#include <algorithm>
#include <utility>

#include "client/core.h"
#include "client/secrets.h"
#include "codec/codec.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

namespace {

// A call that is refused for its token is repeated with a new one. A watch would end for good, and be told no more than
// that it has no permission: so its token is tried first, by a small read, unless it is as new as this.
constexpr std::chrono::seconds kSureFor{1};
constexpr int kHttpBadRequest = 400;
constexpr std::chrono::milliseconds kPasswordPoll{100};  // during a back-off

HttpReply error_reply(Code code, const std::string& message) {
  const Json body = Json::object().set("code", static_cast<int>(code)).set("message", message);
  return {.status = kHttpBadRequest, .body = body.dump()};
}

// What a request is told that could not get a token: the server's own words, or that nobody could be asked.
HttpReply refusal(const Error& error) {
  if (error.outcome != Outcome::kNeverWorks) return {.failure = "cannot log in: " + error.message};
  return error_reply(error.code, error.message);
}

}  // namespace

bool Login::concerns(const Error& error) {
  const ErrorCause cause = error.detail.cause;
  return cause == ErrorCause::kInvalidToken || cause == ErrorCause::kLoginRequired ||
         cause == ErrorCause::kOutdatedToken;
}

void Login::get(bool lasting, Then then) {
  std::unique_lock lock(mutex_);
  if (ended_) {
    lock.unlock();
    return then({.refusal = HttpReply{.failure = Core::closed_error().message}});
  }
  const bool sure = obtained_at_ > doubted_at_ && BootClock::now() - obtained_at_ < kSureFor;
  if (known_ && (sure || !lasting)) {
    std::string token = token_;
    lock.unlock();
    return then({.token = std::move(token)});
  }
  if (const auto core = known_ ? core_.lock() : nullptr) {
    lock.unlock();
    core->start(core->history().probe(true), {Purpose::kRecipe, after(core->call_timeout())},
                [self = shared_from_this(), then = std::move(then)](const Result<Reply>& reply) {
                  // Any answer of the server's will do: it came with a token that is good now.
                  const bool answered = reply || reply.error().outcome == Outcome::kNeverWorks;
                  std::unique_lock inner(self->mutex_);
                  std::string token = self->token_;
                  const bool good = self->known_ && answered;
                  inner.unlock();
                  if (good) return then({.token = std::move(token)});
                  const std::string why = reply ? "it was rejected during validation" : to_string(reply.error());
                  then({.refusal = HttpReply{.failure = "cannot use the auth token: " + why}});
                });
    return;
  }
  waiting_.push_back({lasting, std::move(then)});
  if (waiting_.size() > kWaitingMax) {
    const Waiting oldest = std::move(waiting_.front());  // the most likely to have timed out already
    waiting_.pop_front();
    lock.unlock();
    const std::string why = "too many requests are waiting for the login";
    return tell({oldest}, {.refusal = error_reply(Code::kResourceExhausted, why)}, why);
  }
  if (std::exchange(asking_, true)) return;
  lock.unlock();
  read_password();
}

bool Login::needed() {
  std::scoped_lock lock(mutex_);
  return !known_;
}

Error Login::timeout_error() {
  std::scoped_lock lock(mutex_);
  if (last_error_ && last_error_->outcome == Outcome::kNeverWorks) return *last_error_;
  return {.code = Code::kUnavailable,
          .message = "cannot log in: " + (last_error_ ? last_error_->message : "timed out")};
}

void Login::read_password() { secrets_->password(weak_call(this, &Login::ask)); }

void Login::stream_broke() {
  std::scoped_lock lock(mutex_);
  doubted_at_ = BootClock::now();
}

void Login::ask(const std::string& password) {
  const auto core = core_.lock();
  if (!core) return;
  std::unique_lock lock(mutex_);
  if (std::exchange(tried_password_, password) != password) {
    backoff_.reset();
  } else if (BootClock::now() < retry_at_) {
    core->loop().at(std::min(retry_at_, after(kPasswordPoll)), weak_call(this, &Login::read_password));
    return;
  }
  lock.unlock();
  const Json body = Json::object().set("name", user_).set("password", password);
  core->start(json_request(method::kAuthenticate, body, Effect::kNone), {Purpose::kLogin, after(core->call_timeout())},
              weak_call(this, &Login::on_answer));
}

void Login::on_answer(Result<Reply> reply) {
  const bool unwanted = !reply && reply.error().detail.cause == ErrorCause::kAuthDisabled;
  Answer answer;
  std::string failure;
  if (reply) {
    answer.token = reply->json["token"].text();
  } else if (!unwanted) {
    answer.refusal = refusal(reply.error());
    failure = "cannot log in as " + user_ + ": " + to_string(reply.error());
  }
  std::unique_lock lock(mutex_);
  const bool news = answer.refusal && (!last_error_ || last_error_->message != reply.error().message);
  if (answer.refusal) {
    last_error_ = reply.error();
    retry_at_ = after(backoff_.next());
  } else {
    known_ = true;
    token_ = answer.token;
    retry_at_ = obtained_at_ = BootClock::now();
    last_error_.reset();
    backoff_.reset();
  }
  asking_ = false;
  const auto waiting = std::exchange(waiting_, {});
  lock.unlock();
  if (const auto core = core_.lock(); core && news) core->log_exactly(LogLevel::kError, failure);
  tell(waiting, answer, failure);
}

// A stream is not refused for good: the password may be right in a moment, and then the watch goes on.
void Login::tell(const std::deque<Waiting>& waiting, const Answer& answer, const std::string& failure) {
  for (const Waiting& one : waiting)
    one.then(answer.refusal && one.lasting ? Answer{.refusal = HttpReply{.failure = failure}} : answer);
}

bool Login::renew(TimePoint since) {
  std::scoped_lock lock(mutex_);
  if (obtained_at_ > since) return false;
  known_ = false;
  return true;
}

void Login::end() {
  std::unique_lock lock(mutex_);
  ended_ = true;
  const auto waiting = std::exchange(waiting_, {});
  lock.unlock();
  const std::string closed = Core::closed_error().message;
  tell(waiting, {.refusal = HttpReply{.failure = closed}}, closed);
}

}  // namespace conclave::inline v1::internal
