// Refuses all calls on a learner except status, snapshots, logins and serializable ranges. Thread-safe.
#pragma once

#include "http/router/handler.h"
#include "member/member.h"

namespace rpc {

class LearnerAdmission final : public http::Interceptor {
 public:
  explicit LearnerAdmission(const member::Member& member) : member_(member) {}

  http::UnaryHandler wrap(const std::string& method, http::UnaryHandler handler) override;
  http::StreamOpener wrap(const std::string& method, http::StreamOpener open) override;

 private:
  const member::Member& member_;
};

}  // namespace rpc
