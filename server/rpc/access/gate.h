// Authenticates, authorizes and audits every call of the client port, and charges it to its client. Thread-safe.
//
// A write is checked here so that a refused one never reaches the log, and again in the state machine, which decides.
// A read is checked before it starts and again when it responds. A refusal may be due to a member that lags behind a
// login or a grant, so it is confirmed after a linearizable read barrier.
#pragma once

#include <atomic>
#include <functional>
#include <string>

#include "clients/ledger.h"
#include "http/router/handler.h"
#include "member/member.h"
#include "metrics/registry.h"
#include "rpc/access/access_rules.h"
#include "rpc/access/audit_log.h"
#include "rpc/access/authenticator.h"

namespace rpc {

// What a request adds to the load of its client. A write that is not permitted takes no space.
clients::Call metered_call(const AccessPlan& plan, const http::Message& request, const Status& permitted);

class Gate final : public http::Interceptor {
 public:
  static constexpr size_t kDeferredBytesMax = 64 << 20;  // of waiting requests; beyond that, a refusal is not confirmed

  // `require_auth`: while authentication is disabled, only the calls that set it up or report status are accepted.
  Gate(member::Member& member, Authenticator& authenticator, AuditLog* audit, metrics::Registry& metrics,
       bool require_auth = false);

  http::UnaryHandler wrap(const std::string& method, http::UnaryHandler handler) override;
  http::StreamOpener wrap(const std::string& method, http::StreamOpener open) override;

  struct Verdict {
    auth::Identity caller = {};
    Status status = {};
    bool doubtful = false;    // a newer state could decide differently
    uint64_t generation = 0;  // of the state that decided
  };
  // `known` replaces a token that has expired since it was accepted on the same stream.
  Verdict decide(const http::CallInfo& info, const AccessPlan& plan, const auth::Identity& known = {});
  Status authorize(const auth::State& state, const auth::Identity& caller, const AccessPlan& plan) const;
  // Calls `resume` once this member has caught up, or has failed to, on any thread. False: it will not be called.
  bool defer(const http::Message& request, std::function<void()> resume);
  // Counts a refusal, and writes the audit record if the call needs one.
  void record(const AuditRecord& record);
  auth::Authority& authority() const { return authority_; }
  bool requires_auth() const { return require_auth_; }

 private:
  struct Method;
  void admit(const Method& method, http::UnaryCall&& call, bool may_defer);

  member::Member& member_;
  auth::Authority& authority_;
  Authenticator& authenticator_;
  AuditLog* const audit_;  // null: disabled
  const bool require_auth_;
  metrics::Counter& refusals_;
  std::atomic<size_t> deferred_bytes_{0};
};

}  // namespace rpc
