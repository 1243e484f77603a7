#include "conclave/client.h"

#include <string>
#include <utility>

#include "client/calls/conflicts.h"
#include "client/calls/prepared_txn.h"
#include "client/core.h"
#include "client/members/endpoint_urls.h"
#include "client/secrets.h"
#include "codec/codec.h"
#include "http/transport.h"
#include "runtime/blocking.h"
#include "runtime/exhaustion.h"
#include "runtime/retry.h"

namespace conclave {
inline namespace v1 {

namespace {

constexpr int kCallbackThreadsMax = 64;

Status check(const ClientOptions& options) {
  const bool tls = options.endpoints.front().starts_with("https:");
  if (!tls && options.tls != TlsOptions{})
    return fail(Code::kInvalidArgument, "tls: TLS options require https endpoints");
  if (options.tls.cert_file.empty() != options.tls.key_file.empty())
    return fail(Code::kInvalidArgument, "tls: cert_file and key_file must be set together");
  const bool password = !options.password.empty();
  const bool password_file = !options.password_file.empty();
  if (password && password_file) return fail(Code::kInvalidArgument, "password: cannot be combined with password_file");
  if (options.user.empty() && (password || password_file))
    return fail(Code::kInvalidArgument, "user: required when a password is set");
  if (!options.user.empty() && !password && !password_file)
    return fail(Code::kInvalidArgument, "password: user '" + options.user + "' requires a password");
  if (options.call_timeout <= std::chrono::milliseconds::zero())
    return fail(Code::kInvalidArgument, "call_timeout: must be positive");
  if (options.callback_threads < 1 || options.callback_threads > kCallbackThreadsMax)
    return fail(Code::kInvalidArgument, "callback_threads: must be 1 to " + std::to_string(kCallbackThreadsMax));
  return {};
}

constexpr std::chrono::milliseconds kUpdatePauseMax{500};  // between two attempts of update()

}  // namespace

std::string_view to_string(ConnectionState state) noexcept {
  switch (state) {
    case ConnectionState::kConnecting:
      return "connecting";
    case ConnectionState::kConnected:
      return "connected";
    case ConnectionState::kClosed:
      return "closed";
    case ConnectionState::kDegraded:
      return "degraded";
    case ConnectionState::kServingFromCache:
      return "serving from cache";
  }
  return "?";
}

using internal::Effect;

Result<Client> Client::open(ClientOptions options) {
  return internal::Access::open(std::move(options), internal::system_transport());
}

Result<Client> internal::Access::open(ClientOptions options, std::shared_ptr<Transport> transport) {
  auto endpoints = internal::normalize_endpoints(options);
  if (!endpoints) return fail(std::move(endpoints.error()));
  options.endpoints = std::move(*endpoints);
  if (auto checked = v1::check(options); !checked) return fail(std::move(checked.error()));
  if (internal::transport_lost())
    return fail(Code::kFailedPrecondition,
                "the parent of this process had used a Client before fork: fork earlier, or exec");
  return internal::catch_exhaustion("cannot open the client", [&]() -> Result<Client> {
    std::shared_ptr<internal::Secrets> secrets;
    if (!options.user.empty() || options.endpoints.front().starts_with("https:")) {
      auto opened = internal::Secrets::open(options);
      if (!opened) return fail(std::move(opened.error()));
      secrets = std::move(*opened);
    }
    return Client(internal::make_homebound<internal::Handle>(
        internal::Core::create(std::move(options), std::move(secrets), std::move(transport))));
  });
}

Result<std::optional<KeyValue>> Client::get(std::string_view key, GetOptions options) const {
  auto found = range({.key = std::string(key),
                      .revision = options.revision,
                      .serializable = options.serializable,
                      .call = std::move(options.call)});
  if (!found) return fail(std::move(found.error()));
  if (found->kvs.empty()) return std::optional<KeyValue>();
  return std::optional<KeyValue>(std::move(found->kvs.front()));
}

Result<RangeResult> Client::range(RangeOptions options) const {
  auto& core = *handle_->core();
  auto reply = core.call(range_request(core.keys(), options), options.call);
  if (!reply) return fail(std::move(reply.error()));
  return internal::take_range(*reply, core.keys());
}

Result<PutResult> Client::put(std::string_view key, std::string_view value, PutOptions options) const {
  auto& core = *handle_->core();
  auto reply = core.call(put_request(core.keys(), key, value, options), options.call);
  if (!reply) return fail(std::move(reply.error()));
  return internal::take_put(*reply, core.keys());
}

Result<DeleteResult> Client::del(std::string_view key, DeleteOptions options) const {
  auto& core = *handle_->core();
  auto reply = core.call(delete_request(core.keys(), key, options), options.call);
  if (!reply) return fail(std::move(reply.error()));
  return internal::take_delete(*reply, core.keys());
}

Result<TxnResult> Client::commit(const Txn& txn, CallOptions call) const {
  auto& core = *handle_->core();
  auto prepared = internal::prepare_txn(txn, core.keys());
  auto reply = core.call(std::move(prepared.request), call);
  if (!reply) return fail(std::move(reply.error()));
  return prepared.take(*reply, core.keys());
}

Result<PutResult> Client::update(std::string_view key, const UpdateFunction& change, UpdateOptions options) const {
  if (!change) return fail(Code::kInvalidArgument, "update: the function is not set");
  const std::string name(key);
  const auto& stop = options.call.stop;
  const auto deadline = internal::deadline_of(options.call, handle_->core()->call_timeout());
  internal::Conflicts conflicts(*handle_->core(), kUpdatePauseMax, internal::Limit(deadline, stop));
  auto now = get(name, {.call = internal::rest_of(deadline, stop)});
  if (!now) return fail(std::move(now.error()));
  while (true) {
    auto value = change(*now);
    if (!value) return fail(std::move(value.error()));
    Txn txn;
    txn.when(compare::mod_revision(name) == (*now ? (*now)->mod_revision : Revision{}))
        .then(op::put(name, std::move(*value),
                      {.lease = options.lease.value_or(LeaseId{}), .ignore_lease = *now && !options.lease}))
        .otherwise(op::get(name));
    auto result = commit(txn, internal::rest_of(deadline, stop));
    if (!result) return fail(std::move(result.error()));
    if (result->succeeded) return PutResult{.revision = result->revision, .previous = std::move(*now)};
    const RangeResult* found = result->results.empty() ? nullptr : result->results.front().range();
    if (found == nullptr) return fail(Code::kInternal, "the server's response to the update has no key");
    const Result<bool> reuse = conflicts.await_attempt(name);
    if (!reuse) return fail(reuse.error());
    if (*reuse) {
      *now = found->kvs.empty() ? std::nullopt : std::optional<KeyValue>(found->kvs.front());
      continue;
    }
    if (internal::BootClock::now() >= deadline)
      return fail(Code::kDeadlineExceeded, name + ": concurrent writes conflicted with all " +
                                               std::to_string(conflicts.count()) + " attempts; nothing was stored");
    now = get(name, {.call = internal::rest_of(deadline, stop)});
    if (!now) return fail(std::move(now.error()));
  }
}

Result<Revision> Client::compact(Revision revision, CompactOptions options) const {
  auto& core = *handle_->core();
  auto reply = core.call(
      json_request(internal::method::kCompact, internal::encode_compact(revision, options.physical), Effect::kOnce),
      options.call);
  if (!reply) return fail(std::move(reply.error()));
  return reply->header.revision;
}

Result<ServerStatus> Client::status(CallOptions call) const {
  auto reply =
      handle_->core()->call(json_request(internal::method::kStatus, internal::Json::object(), Effect::kNone), call);
  if (!reply) return fail(std::move(reply.error()));
  ServerStatus status = internal::decode_status(reply->json);
  status.endpoint = reply->endpoint;
  return status;
}

ConnectionState Client::state() const {
  internal::Connection& connection = handle_->core()->connection();
  connection.connect();
  return connection.state();
}

std::string Client::metrics() const {
  handle_->core()->connection().connect();  // they include the state
  return handle_->core()->metrics_text();
}

Status Client::close(CallOptions call) { return handle_->core()->close(call); }

}  // namespace v1
}  // namespace conclave
