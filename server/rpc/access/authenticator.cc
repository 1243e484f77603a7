#include "rpc/access/authenticator.h"

#include <algorithm>

#include "auth/errors.h"

namespace rpc {
namespace {

constexpr size_t kCachedTokensMax = 16'384;  // per I/O thread

}  // namespace

std::chrono::seconds Authenticator::unix_now() const {
  return std::chrono::duration_cast<std::chrono::seconds>(world_.clock.wall());
}

void Authenticator::issue(const auth::Identity& identity, std::function<void(Result<std::string>)> done,
                          member::Wanted wanted) {
  if (options_.jwt != nullptr) return done(options_.jwt->sign({identity.user, identity.revision}, unix_now()));
  const std::string token = member_.sessions().issue(world_.random);
  conclavepb::Entry command;
  command.set_user(identity.user);
  command.set_auth_revision(identity.revision);
  command.mutable_login()->set_token_digest(auth::Sessions::digest_of(token));
  const auto applied = [token, done = std::move(done)](const Result<apply::Message>& result) {
    if (result) return done(token);
    // The password changed, or the user was deleted, while it was being verified.
    if (auth::is_access_error(result.error())) return done(auth::kLoginFailed());
    done(::fail(result.error()));
  };
  member_.propose(std::move(command), applied, std::move(wanted));
}

Result<auth::Identity> Authenticator::identify(const http::CallInfo& info, const auth::State& state) {
  if (state.enabled() && !info.token.empty()) {
    if (auto identity = use_token(info)) return std::move(*identity);
    return auth::kInvalidToken();
  }
  if (!options_.certificate_users) return auth::Identity{};
  return auth::Identity{.user = info.peer->certificate_name};
}

std::optional<auth::Identity> Authenticator::use_token(const http::CallInfo& info) {
  const auto now = world_.clock.monotonic();
  auto* cache = info.io_thread == http::kNoIoThread ? nullptr : &caches_[info.io_thread].sessions;
  if (cache != nullptr) {
    if (const auto cached = cache->find(info.token); cached != cache->end()) {
      if (cached->second->use(now)) return cached->second->identity();
      cache->erase(cached);
    }
  }
  const SessionPtr session = verify(info.token, now);
  if (!session || !session->use(now)) return std::nullopt;
  if (cache != nullptr) {
    if (cache->size() >= kCachedTokensMax) cache->clear();
    cache->emplace(info.token, session);
  }
  return session->identity();
}

Authenticator::SessionPtr Authenticator::verify(const std::string& token, auth::Session::Time now) const {
  // A member with JWT also accepts the simple tokens of members that have not been switched yet.
  if (SessionPtr simple = member_.sessions().find(token); simple || options_.jwt == nullptr) return simple;
  const auto verified = options_.jwt->verify(token, unix_now());
  // Revision 0 stands for a certificate, and would outlive a password change.
  if (!verified || verified->claims.revision == 0) return nullptr;
  // Capped, so that a distant expiry cannot overflow. The token is then verified again.
  const auto valid_until = std::min(verified->expires_at, unix_now() + std::chrono::hours(1));
  return std::make_shared<auth::Session>(auth::Identity{verified->claims.user, verified->claims.revision},
                                         now + (valid_until - world_.clock.wall()), auth::Session::Time::zero());
}

}  // namespace rpc
