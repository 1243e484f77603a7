// Assembles authentication, authorization and auditing for the client port.
#pragma once

#include <memory>
#include <optional>

#include "config/options.h"
#include "rpc/access/gate.h"
#include "rpc/services/auth.h"

// Must be destroyed after the member, which may still hold replies that are audited when they are dropped.
class AccessControl {
 public:
  AccessControl(const config::Options& options, World& world) : options_(options), world_(world) {}

  Status load_token_keys();  // validates --auth-token; call it before the data directory is touched
  // Returns the interceptor that authenticates, authorizes and audits calls. Without `audit_required`, an audit log
  // that cannot be opened is retried at each record.
  Result<http::Interceptor*> open_gate(member::Member& member, metrics::Registry& metrics, bool audit_required);
  void add_auth_service(http::Router& router, rpc::Context& context);  // after open_gate()
  void stop();                                                         // before the member stops

  // Logs a warning for each listener that other hosts can use without credentials, and if --require-auth refuses
  // requests.
  void warn_about_open_listeners(const auth::State& state) const;

 private:
  const config::Options& options_;
  World& world_;
  std::unique_ptr<auth::Jwt> jwt_;
  std::optional<rpc::AuditLog> audit_;
  std::optional<rpc::Authenticator> authenticator_;
  std::optional<rpc::Gate> gate_;
  auth::PasswordCache passwords_{world_.random};
  std::optional<WorkerPool> workers_;
};
