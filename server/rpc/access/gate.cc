#include "rpc/access/gate.h"

#include <algorithm>
#include <optional>

#include "api/rpc.pb.h"
#include "apply/authorize.h"
#include "auth/errors.h"
#include "base/log.h"
#include "rpc/access/guarded_stream.h"
#include "rpc/access/quarantine.h"

namespace rpc {
namespace {

constexpr auth::Refusal kAuthAwaited{
    Code::kFailedPrecondition,
    "etcdserver: this member runs with --require-auth and refuses the request until authentication is enabled; add the "
    "user root and run `conclavectl auth enable`, or restart the member without the flag",
    Cause::kAuthAwaited};
constexpr auth::Refusal kAuthMandatory{
    Code::kFailedPrecondition,
    "etcdserver: cannot disable authentication, because this member runs with --require-auth; first restart all "
    "members without the flag"};

int64_t revision_in(const http::Message& response) {
  const auto* field = response.GetDescriptor()->FindFieldByName("header");
  if (field == nullptr) return 0;
  return static_cast<const etcdserverpb::ResponseHeader&>(response.GetReflection()->GetMessage(response, field))
      .revision();
}

// The result then also depends on the leases' keys, of which this member may have learned more since the first check.
bool reads_leases(const auth::Demand& demand) {
  return demand.read_all_leases ||
         std::ranges::count(demand.leases, auth::Access::kRead, &auth::Demand::Lease::access) > 0;
}

// Stands between a handler and its client, to check the response and to audit the outcome.
class GuardedReply final : public http::ReplyTarget {
 public:
  GuardedReply(Gate& gate, const std::string& method, AccessPlan&& plan, Gate::Verdict&& verdict, http::UnaryCall& call)
      : gate_(gate),
        method_(method),
        plan_(std::move(plan)),
        verdict_(std::move(verdict)),
        peer_(call.info.peer),
        reply_(std::move(call.reply)) {}

  void answer(uint64_t, http::Answer answer) override {
    if (answer) recheck();
    if (!answer && verdict_.status) verdict_.status = ::fail(std::move(answer.error()));
    if (conclude(answer ? audited_revision(**answer) : 0)) reply_.send(std::move(answer));
  }
  void answer_now(uint64_t, const http::Message& response) override {
    recheck();
    if (conclude(audited_revision(response))) reply_.send_now(response);
  }
  // All parts are of one revision, so checking the first is enough.
  void answer_part(uint64_t, std::shared_ptr<const http::Encoded> part, bool last) override {
    if (!std::exchange(started_, true)) recheck();
    if (last ? conclude(part->revision) : verdict_.status.has_value()) reply_.send_part(std::move(part), last);
  }
  void mark_wait(bool waiting) override { reply_.mark_wait(waiting); }
  bool wanted(uint64_t) const override { return !refused_ && reply_.wanted(); }
  bool surely_wanted(uint64_t) const override { return !refused_ && reply_.surely_wanted(); }
  http::Codec codec() const override { return reply_.codec(); }

 private:
  void recheck() {
    if (!plan_.recheck) return;
    if (gate_.authority().generation() == verdict_.generation && !reads_leases(plan_.demand)) return;
    verdict_.status = gate_.authorize(*gate_.authority().state(), verdict_.caller, plan_);
    refused_ = !verdict_.status;
  }

  int64_t audited_revision(const http::Message& response) const { return plan_.audited ? revision_in(response) : 0; }

  // Records the outcome and sends an error. True: the response is to be sent.
  bool conclude(int64_t revision) {
    gate_.record(
        {verdict_.caller.user, peer_->address, method_, plan_, verdict_.status, verdict_.status ? revision : 0});
    if (!verdict_.status) reply_.send(::fail(verdict_.status.error()));
    return verdict_.status.has_value();
  }

  Gate& gate_;
  const std::string& method_;
  const AccessPlan plan_;
  Gate::Verdict verdict_;
  const std::shared_ptr<const http::Peer> peer_;
  http::Reply reply_;
  bool started_ = false;
  std::atomic<bool> refused_{false};
};

Error missing_rule(const std::string& method) {
  log_error("method has no access rule and refuses all calls", {{"method", method}});
  return auth::kPermissionDenied().value();
}

}  // namespace

clients::Call metered_call(const AccessPlan& plan, const http::Message& request, const Status& permitted) {
  const auto& keys = plan.demand.keys;
  const auto written = std::ranges::find(keys, auth::Access::kWrite, &auth::Demand::Keys::access);
  if (permitted && written != keys.end()) return {written->key, static_cast<int64_t>(request.ByteSizeLong())};
  return keys.empty() ? clients::Call{} : clients::Call{keys.front().key};
}

struct Gate::Method {
  std::string name;
  AccessRule rule;
  http::UnaryHandler handler;
};

Gate::Gate(member::Member& member, Authenticator& authenticator, AuditLog* audit, metrics::Registry& metrics,
           bool require_auth)
    : member_(member),
      authority_(member.auth()),
      authenticator_(authenticator),
      audit_(audit),
      require_auth_(require_auth),
      refusals_(metrics.counter("conclave_auth_refusals_total", "Failed logins and calls refused by access control.")) {
  metrics.gauge("etcd_debugging_auth_revision", "The current revision of auth store.",
                [&member] { return static_cast<double>(member.auth().state()->revision()); });
  metrics.gauge("conclave_auth_enabled", "1 if authentication is enabled.",
                [&member] { return member.auth().state()->enabled() ? 1.0 : 0.0; });
}

http::UnaryHandler Gate::wrap(const std::string& method, http::UnaryHandler handler) {
  const AccessRule* rule = find_access_rule(method);
  if (rule == nullptr) return [error = missing_rule(method)](http::UnaryCall call) { call.reply.send(::fail(error)); };
  if (rule->plan == nullptr) return handler;
  return [this, kept = std::make_shared<const Method>(Method{method, *rule, std::move(handler)})](
             http::UnaryCall&& call) { admit(*kept, std::move(call), true); };
}

http::StreamOpener Gate::wrap(const std::string& method, http::StreamOpener open) {
  using Opened = Result<std::unique_ptr<http::StreamHandler>>;
  const AccessRule* rule = find_access_rule(method);
  if (rule == nullptr)
    return [error = missing_rule(method)](const http::StreamStart&) -> Opened { return ::fail(error); };
  const auto kind = clients::stream_kind(method);
  return [this, method, rule, kind, open = std::move(open)](http::StreamStart start) -> Opened {
    StreamOwner owner{.identity = authenticator_.identify(start.info, *authority_.state()).value_or(auth::Identity{})};
    if (const auto& meter = start.info.peer->meter) {
      owner.slot = clients::StreamSlot::take(meter, owner.identity.user, kind);
      if (owner.slot == nullptr) return ::fail(Code::kUnavailable, member::kErrorTooManyRequests);
    }
    TRY_ASSIGN(auto handler, open(start));
    return guard_stream(*this, method, *rule, std::move(start), std::move(owner), std::move(handler));
  };
}

void Gate::admit(const Method& method, http::UnaryCall&& call, bool may_defer) {
  AccessPlan plan = method.rule.plan(*call.request);
  Verdict verdict = decide(call.info, plan);
  if (verdict.doubtful && may_defer) {
    const auto waiting = std::make_shared<http::UnaryCall>(std::move(call));
    const auto resume = [this, &method, waiting] {
      waiting->info.io_thread = http::kNoIoThread;
      admit(method, std::move(*waiting), false);
    };
    if (defer(*waiting->request, resume)) return;
    call = std::move(*waiting);
  }
  if (const auto& meter = call.info.peer->meter)
    meter->count(verdict.caller.user, metered_call(plan, *call.request, verdict.status));
  call.reply.describe(verdict.caller.user,
                      plan.demand.keys.empty() ? std::string_view() : plan.demand.keys.front().key);
  if (!verdict.status) {
    record({verdict.caller.user, call.info.peer->address, method.name, plan, verdict.status});
    const Error& error = verdict.status.error();
    if (error.code == Code::kUnavailable) return refer_elsewhere(method.name, call.reply, error);
    return call.reply.send(::fail(error));
  }
  call.info.user = verdict.caller.user;
  call.info.auth_revision = verdict.caller.revision;
  // A login can still be refused by its handler. A plain write is spared the indirection.
  if (plan.recheck || audit_ != nullptr || plan.demand.level == auth::Demand::Level::kAnyone) {
    const http::Reply::Deadline deadline = call.reply.deadline();
    auto guarded = std::make_shared<GuardedReply>(*this, method.name, std::move(plan), std::move(verdict), call);
    call.reply = {std::move(guarded), 0, deadline};
  }
  method.handler(std::move(call));
}

Gate::Verdict Gate::decide(const http::CallInfo& info, const AccessPlan& plan, const auth::Identity& known) {
  Verdict verdict{.generation = authority_.generation()};
  const auth::StatePtr state = authority_.state();
  auto caller = authenticator_.identify(info, *state);
  if (caller) {
    verdict.caller = std::move(*caller);
  } else if (known.revision != 0) {
    verdict.caller = known;
  } else if (plan.demand.level != auth::Demand::Level::kAnyone) {
    verdict.status = ::fail(std::move(caller.error()));
  }
  if (verdict.status) verdict.status = authorize(*state, verdict.caller, plan);
  if (!verdict.status) {
    // A stalled member may lack the caller's token or grant, and cannot catch up. Another member must decide.
    const auto stall = member_.stall();
    if (stall && stall->state >= member::StallState::kRefusing)
      verdict.status = ::fail(Code::kUnavailable, stall->message);
  }
  // A token suggests that authentication is enabled, even if this member has not applied that yet.
  verdict.doubtful = !verdict.status || (!state->enabled() && state->in_use() && !info.token.empty());
  return verdict;
}

Status Gate::authorize(const auth::State& state, const auth::Identity& caller, const AccessPlan& plan) const {
  TRY(apply::authorize(state, caller, plan.demand, member_.leases()));
  if (!require_auth_ || plan.if_auth_required == IfAuthRequired::kAlways) return {};
  if (plan.if_auth_required == IfAuthRequired::kNever) return kAuthMandatory();
  if (!state.enabled()) return kAuthAwaited();
  return {};
}

bool Gate::defer(const http::Message& request, std::function<void()> resume) {
  constexpr size_t kCallBytes = 4096;
  const size_t bytes = kCallBytes + request.SpaceUsedLong();
  if (member_.linearizable_now() || deferred_bytes_.load() + bytes > kDeferredBytesMax) return false;
  deferred_bytes_ += bytes;
  member_.linearize([this, bytes, resume = std::move(resume)](const Status&) {
    deferred_bytes_ -= bytes;
    resume();
  });
  return true;
}

void Gate::record(const AuditRecord& record) {
  const bool refused = !record.result && (auth::is_access_error(record.result.error()) ||
                                          record.result.error().cause == Cause::kAuthAwaited);
  if (refused) refusals_.add();
  if (audit_ != nullptr && (refused || record.plan.audited)) audit_->add(record);
}

}  // namespace rpc
