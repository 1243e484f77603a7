#include "session/session_lifetime.h"

#include <string>
#include <utility>

namespace conclave::inline v1::internal {

namespace {
constexpr const char* kSessionDestroyed = "the session was closed: its last copy was destroyed";
}

SessionLifetime::SessionLifetime(std::shared_ptr<SessionSource> source)
    : source_(std::move(source)), closer_(source_->core().on_close([source = source_] {
        source->stop_reopening()->lose("the client was closed", true, LogLevel::kInfo);
      })) {}

SessionLifetime::~SessionLifetime() {
  source_->core().forget_close(closer_);
  if (!orphaned_) source_->stop_reopening()->lose(kSessionDestroyed, true, LogLevel::kInfo);
}

void SessionLifetime::orphan() {
  orphaned_ = true;
  source_->stop_reopening()->orphan();
}

Error SessionLifetime::ended_error() {
  return {.code = Code::kAborted, .message = std::string("the session is lost: ") + kSessionDestroyed};
}

}  // namespace conclave::inline v1::internal
