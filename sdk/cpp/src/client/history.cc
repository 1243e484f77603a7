#include "client/history.h"

#include <algorithm>
#include <utility>

#include "client/core.h"
#include "client/login.h"
#include "codec/codec.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

namespace {
// A client that reads from a lagging member asks no more often than this.
constexpr std::chrono::seconds kAskEvery{1};
// More than a cluster writes between two responses. A jump of a billion begins below the revisions that were lost.
constexpr std::int64_t kRecoveryJumpMin = 500'000'000;
}  // namespace

History::Known History::known() const {
  std::scoped_lock lock(mutex_);
  return {.epoch = last_.epoch, .revision = seen_};
}

Reset History::last_reset() const {
  std::scoped_lock lock(mutex_);
  return last_;
}

bool History::asking() const {
  std::scoped_lock lock(mutex_);
  return asking_;
}

void History::listen(std::weak_ptr<ResetListener> listener, std::uint64_t epoch) {
  std::scoped_lock lock(mutex_);
  if (listeners_.size() >= tidy_at_) {
    std::erase_if(listeners_, [](const auto& weak) { return weak.expired(); });
    tidy_at_ = std::max<std::size_t>(64, 2 * listeners_.size());
  }
  listeners_.push_back(listener);
  if (epoch == last_.epoch) return;
  core_.loop().post([listener = std::move(listener), reset = last_] {
    if (const auto one = listener.lock()) one->on_reset(reset);
  });
}

void History::readable(const std::string& key, bool confirmed) {
  std::scoped_lock lock(mutex_);
  if (key_confirmed_ && !confirmed) return;
  key_ = key;
  key_confirmed_ = confirmed;
}

Result<Request> History::probe(bool serializable) const {
  std::scoped_lock lock(mutex_);
  const std::string key = key_ && !key_->empty() ? *key_ : std::string(1, '\0');
  return range_request(core_.keys(), {.key = key, .serializable = serializable, .count_only = true});
}

void History::heard(Revision revision, const Known& when_sent, bool newest) {
  if (number(revision) <= 0) return;  // an answer that does not say
  std::scoped_lock lock(mutex_);
  if (const std::uint64_t generation = core_.endpoints().generation(); generation != generation_) {
    generation_ = generation;
    return replaced(revision, "the cluster was replaced by one with another history");
  }
  if (when_sent.epoch != last_.epoch) return;  // of a history that is over
  if (seen_was_current_ && number(revision) - seen_ >= kRecoveryJumpMin) {
    replaced(revision, "the cluster was recovered and may have lost writes: its revision jumped from " +
                           std::to_string(seen_) + " to " + std::to_string(number(revision)));
  } else if (number(revision) >= seen_) {
    seen_ = number(revision);
    seen_was_current_ = seen_was_current_ || newest;
  } else if (newest && number(revision) < when_sent.revision) {
    replaced(revision, "the history was replaced by an older one: revision " + std::to_string(when_sent.revision) +
                           " was seen, and now " + std::to_string(number(revision)) + " is the newest");
  } else if (key_ || number(revision) < when_sent.revision) {
    // A response that a concurrent one has overtaken does not justify reading a key that the user may not read.
    ask_soon();
  }
}

void History::ask_soon() {
  if (asking_ || listeners_.empty()) return;
  asking_ = true;
  core_.loop().at(std::max(BootClock::now(), asked_at_ + kAskEvery),
                  weak_call(&core_, [](Core& core) { core.history().ask(); }));
}

void History::ask() {
  std::unique_lock lock(mutex_);
  asked_at_ = BootClock::now();
  const bool has_key = key_.has_value();
  const std::int64_t seen = seen_;
  lock.unlock();
  if (has_key) return read_key();
  // No key is known to be readable. The auth status needs no permission and can rule out a restore. It cannot prove
  // one, because it is not linearizable on every server.
  core_.start(json_request(method::kAuthStatus, Json::object(), Effect::kNone), core_.refresh_policy(),
              [weak = core_.weak_from_this(), seen](const Result<Reply>& reply) {
                const auto core = weak.lock();
                if (!core) return;
                const bool open =
                    reply ? number(reply->header.revision) < seen : reply.error().code != Code::kUnavailable;
                if (open) return core->history().read_key();
                core->history().answered(reply);
              });
}

void History::read_key() {
  core_.start(probe(false), core_.refresh_policy(),
              [weak = core_.weak_from_this()](const Result<Reply>& reply) {  // heard() was told of it already
                if (const auto core = weak.lock()) core->history().answered(reply);
              });
}

void History::answered(const Result<Reply>& reply) {
  std::scoped_lock lock(mutex_);
  asking_ = false;
  if (!reply && (reply.error().outcome != Outcome::kNeverWorks || Login::caused(reply.error()))) ask_soon();
}

void History::replaced(Revision revision, std::string why) {
  core_.log(LogLevel::kError, why);
  seen_ = number(revision);
  last_ = {.epoch = last_.epoch + 1, .revision = revision, .why = std::move(why)};
  core_.loop().post([listeners = listeners_, reset = last_] {
    for (const auto& listener : listeners)
      if (const auto one = listener.lock()) one->on_reset(reset);
  });
}

}  // namespace conclave::inline v1::internal
