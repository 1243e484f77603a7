#include "rpc/access/quarantine.h"

#include <algorithm>
#include <string_view>

#include "apply/shape.h"

namespace rpc {
namespace {

constexpr std::string_view kDiagnosticMethods[] = {
    "/etcdserverpb.Maintenance/Status", "/etcdserverpb.Maintenance/Alarm",  "/etcdserverpb.Maintenance/Hash",
    "/etcdserverpb.Maintenance/HashKV", "/etcdserverpb.Cluster/MemberList", "/etcdserverpb.Auth/AuthStatus",
    "/etcdserverpb.Auth/Authenticate",  "/conclavepb.Clients/List"};
constexpr std::string_view kRangeMethod = "/etcdserverpb.KV/Range";

// Clients send a write to another member only after a text that they know to mean "not applied".
constexpr const char* kNotAppliedForGoClients = "there is no connection available";
constexpr const char* kNotAppliedForSdk = "etcdserver: not capable";

bool is_diagnostic(const std::string& method) {
  return method.starts_with("/grpc.") || std::ranges::count(kDiagnosticMethods, method) > 0;
}

bool only_reads_keys(const std::string& method, const http::Message& request) {
  if (method != "/etcdserverpb.KV/Txn") return method == kRangeMethod;
  return apply::is_read_only(static_cast<const etcdserverpb::TxnRequest&>(request));
}

}  // namespace

void refer_elsewhere(const std::string& method, http::Reply& reply, const Error& reason) {
  if (method == kRangeMethod || is_diagnostic(method)) return reply.send(::fail(reason));
  reply.fail(Code::kUnavailable, reply.codec() == http::Codec::kJson ? kNotAppliedForSdk : kNotAppliedForGoClients);
}

http::UnaryHandler Quarantine::wrap(const std::string& method, http::UnaryHandler handler) {
  return [this, method, handler = std::move(handler)](http::UnaryCall&& call) {
    const Status serving = member_->serving();
    if (serving) return handler(std::move(call));
    // With a full disk, serializable reads and defragmentation are still served, and other calls learn the cause.
    const bool full = member_->data_trusted() && member_->state().out_of_space;
    const bool maintains = method.starts_with("/etcdserverpb.Maintenance/");
    // These may take effect although they fail. A login may too, but its repeat only adds a token.
    if (method == "/etcdserverpb.Maintenance/Alarm" || (full && maintains)) return handler(std::move(call));
    call.reply.mark_repeatable_elsewhere();
    if (is_diagnostic(method) || (full && only_reads_keys(method, *call.request))) return handler(std::move(call));
    if (full) return call.reply.fail(Code::kUnavailable, member::kErrorDiskFullRejected);
    refer_elsewhere(method, call.reply, serving.error());
  };
}

http::StreamOpener Quarantine::wrap(const std::string& method, http::StreamOpener open) {
  if (is_diagnostic(method)) return open;
  // A stalled member passes keepalives to the leader without using its disk. Refusing them could only cost leases.
  const bool keepalive = method == "/etcdserverpb.Lease/LeaseKeepAlive";
  return [this, keepalive,
          open = std::move(open)](http::StreamStart start) -> Result<std::unique_ptr<http::StreamHandler>> {
    OpenStreams& streams = start.needs_leader ? needing_leader_ : others_;
    (keepalive ? keepalives_ : streams)
        .add(start.stream);  // first, so that either the check or end_streams() catches it
    TRY(keepalive ? member_->data_trusted() : member_->serving());
    return open(std::move(start));
  };
}

void Quarantine::end_streams() {
  for (OpenStreams* streams : {&keepalives_, &needing_leader_, &others_}) streams->end(member::kErrorDiverged);
}

void Quarantine::end_streams(const member::Stall& stall) {
  needing_leader_.end(stall.message);
  if (stall.state == member::StallState::kEvicting) others_.end(stall.message);
}

void Quarantine::OpenStreams::add(const std::shared_ptr<http::ServerStream>& stream) {
  MutexLock lock(mutex_);
  if (streams_.size() >= sweep_at_) {
    std::erase_if(streams_, [](const auto& one) { return one.expired(); });
    sweep_at_ = 2 * streams_.size() + 16;
  }
  streams_.push_back(stream);
}

void Quarantine::OpenStreams::end(const std::string& reason) {
  std::vector<std::weak_ptr<http::ServerStream>> streams;
  {
    MutexLock lock(mutex_);
    streams.swap(streams_);
  }
  for (const auto& one : streams) {
    if (const auto stream = one.lock()) stream->abort({Code::kUnavailable, reason});
  }
}

}  // namespace rpc
