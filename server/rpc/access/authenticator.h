// Issues tokens, and identifies the caller of a request from its token or client certificate. Thread-safe.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "auth/jwt/jwt.h"
#include "auth/sessions.h"
#include "auth/state.h"
#include "base/world.h"
#include "http/router/handler.h"
#include "member/member.h"

namespace rpc {

class Authenticator {
 public:
  struct Options {
    size_t io_threads = 1;
    bool certificate_users = false;  // --client-cert-auth: a request without a token runs as its certificate's CN
    const auth::Jwt* jwt = nullptr;  // null: simple tokens
  };
  Authenticator(member::Member& member, World& world, Options options)
      : member_(member), world_(world), options_(options), caches_(options.io_threads) {}

  // For a user whose password has been verified. `done` is called once, on any thread.
  void issue(const auth::Identity& identity, std::function<void(Result<std::string>)> done, member::Wanted wanted);

  // Anonymous without credentials. Fails only for an unknown or expired token while authentication is enabled.
  // Must run on the I/O thread that `info` names, if it names one.
  Result<auth::Identity> identify(const http::CallInfo& info, const auth::State& state);

 private:
  using SessionPtr = std::shared_ptr<auth::Session>;
  // Saves each request a hash or a signature check, and a shared lock.
  struct alignas(64) Cache {
    std::unordered_map<std::string, SessionPtr> sessions;
  };
  std::optional<auth::Identity> use_token(const http::CallInfo& info);
  SessionPtr verify(const std::string& token, auth::Session::Time now) const;
  std::chrono::seconds unix_now() const;

  member::Member& member_;
  World& world_;
  const Options options_;
  std::vector<Cache> caches_;  // one per I/O thread
};

}  // namespace rpc
