// A member's part in authentication: loading, renewing and replicating tokens.
#include <algorithm>

#include "base/log.h"
#include "member/member_of.h"

namespace member {
namespace {

constexpr size_t kRenewalsPerEntry = 512;

// Deletes the stored tokens that have expired under the previous start's TTL, which a longer one would revive.
Status switch_token_ttl(store::Store& store, std::chrono::milliseconds ttl, Time wall) {
  TRY_ASSIGN(const auto txn, store.begin());
  TRY_ASSIGN(const bool changed,
             txn->set_token_ttl(ttl.count(), std::chrono::ceil<std::chrono::milliseconds>(wall).count()));
  return changed ? txn->commit() : Status();
}

}  // namespace

// The wall clock only keeps a restart or a replayed log from reviving expired tokens.
Status MemberOf::load_tokens() {
  const auto age_of = [this](const store::TokenRow& token) {
    return world_.clock.wall() - std::chrono::milliseconds(token.used_ms);
  };
  const auto add = [this, age_of](const store::TokenRow& token) {
    sessions_.add(token.digest, {token.user, token.auth_revision}, world_.clock.monotonic(), age_of(token));
  };
  applier_->on_token(options_.auth_token_ttl, add);
  if (Status switched = switch_token_ttl(*folder_.store, options_.auth_token_ttl, world_.clock.wall()); !switched) {
    if (switched.error().code != Code::kResourceExhausted) return switched;
    log_warn("cannot record --auth-token-ttl in the store; clients of this member must log in again",
             {{"error", switched.error().message}});
    return {};
  }
  TRY_ASSIGN(const auto stored, folder_.store->load_tokens());
  for (const store::TokenRow& token : stored) {
    if (age_of(token) > -options_.auth_token_ttl) add(token);  // otherwise the clock was set back
  }
  return {};
}

// Keeps the tokens that clients use here from expiring in the store and on the members that they may fail over to.
void MemberOf::renew_tokens(Time now) {
  if (now < renew_tokens_at_) return;
  const Time ttl = options_.auth_token_ttl;
  renew_tokens_at_ = now + ttl / 20;
  replicate_tokens(ttl / 4);
}

// If a proposal fails, the tokens in use remain due for renew_tokens().
void MemberOf::replicate_tokens(Time lead) {
  if (!auth().state()->enabled() || hash_check_->is_diverged()) return;
  const auto uses = sessions_.uses(world_.clock.monotonic(), lead);
  for (size_t first = 0; first < uses.size(); first += kRenewalsPerEntry) {
    conclavepb::Entry command;
    command.set_internal(true);
    for (size_t i = first; i < std::min(uses.size(), first + kRenewalsPerEntry); ++i) {
      auto& renewal = *command.mutable_login()->add_renewals();
      renewal.set_token_digest(uses[i].digest);
      renewal.set_user(uses[i].identity.user);
      renewal.set_auth_revision(uses[i].identity.revision);
      renewal.set_idle_ms(std::chrono::ceil<std::chrono::milliseconds>(uses[i].age).count());
    }
    propose_entry(std::move(command), [](const Result<apply::Message>&) {}, {});
  }
}

}  // namespace member
