// Keeps clients away from a member that must not serve its data (Member::serving), except for the calls that diagnose
// it. Thread-safe.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/thread.h"
#include "http/router/handler.h"
#include "member/member.h"

namespace rpc {

// Refuses a call that this member cannot serve and has not begun, so that its client sends it to another member.
void refer_elsewhere(const std::string& method, http::Reply& reply, const Error& reason);

class Quarantine final : public http::Interceptor {
 public:
  void guard(const member::Member& member) { member_ = &member; }  // before the first request
  void end_streams();                                              // once the member has diverged
  // Ends the streams that require a leader, and the others once the stall is lasting. Keepalives continue.
  void end_streams(const member::Stall& stall);

  http::UnaryHandler wrap(const std::string& method, http::UnaryHandler handler) override;
  http::StreamOpener wrap(const std::string& method, http::StreamOpener open) override;

 private:
  class OpenStreams {
   public:
    void add(const std::shared_ptr<http::ServerStream>& stream);
    void end(const std::string& reason);

   private:
    Mutex mutex_;
    std::vector<std::weak_ptr<http::ServerStream>> streams_ GUARDED_BY(mutex_);
    size_t sweep_at_ GUARDED_BY(mutex_) = 0;  // the size at which ended streams are dropped
  };

  const member::Member* member_ = nullptr;
  OpenStreams keepalives_;
  OpenStreams needing_leader_;
  OpenStreams others_;
};

}  // namespace rpc
