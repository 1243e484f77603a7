// Lease: grant and revoke go through the log; keepalives and remaining time are the leader's own knowledge.
#include <deque>

#include "base/thread.h"
#include "clients/ledger.h"
#include "rpc/services/context.h"
#include "rpc/services/serve_read.h"
#include "rpc/services/write_commands.h"

namespace rpc {
namespace {

using etcdserverpb::LeaseGrantRequest;
using etcdserverpb::LeaseGrantResponse;
using etcdserverpb::LeaseKeepAliveRequest;
using etcdserverpb::LeaseKeepAliveResponse;
using etcdserverpb::LeaseLeasesRequest;
using etcdserverpb::LeaseLeasesResponse;
using etcdserverpb::LeaseRevokeRequest;
using etcdserverpb::LeaseRevokeResponse;
using etcdserverpb::LeaseTimeToLiveRequest;
using etcdserverpb::LeaseTimeToLiveResponse;

constexpr size_t kKeepAlivesInFlightMax = 1'000;  // of one stream; more stay in its socket
constexpr size_t kInlineLeasesMax = 1'000;
constexpr size_t kInlineKeyBytesMax = 16 << 10;

// Sends a response that lists part of the lease table. A long list would stall the Raft loop or an I/O thread, and
// needs the response budget.
template <class Response, class Fill>
void send_listing(Context& context, bool is_long, const ConnectionId& connection, http::Reply reply, const Fill& fill) {
  if (is_long && context.large != nullptr) {
    const auto fill_later = [fill](mvcc::Reader&, mvcc::ReadBudget&, Response* response) {
      fill(response);
      return Status();
    };
    return context.large->submit(std::make_unique<WholeRead<Response, decltype(fill_later)>>(context, fill_later),
                                 std::move(reply), connection);
  }
  auto response = std::make_unique<Response>();
  fill(response.get());
  reply.send(std::unique_ptr<const google::protobuf::Message>(std::move(response)));
}

void time_to_live(Context& context, http::UnaryCall call) {
  const auto request = call.take<LeaseTimeToLiveRequest>();
  const auto reply = std::make_shared<http::Reply>(std::move(call.reply));
  const int64_t id = request->id();
  context.member.remaining(id, [&context, reply, id, keys = request->keys(),
                                connection = call.info.peer](Result<std::optional<member::Time>> time) {
    if (!time) return reply->send(::fail(std::move(time.error())));
    const auto fill = [&context, id, keys, left = *time](LeaseTimeToLiveResponse* response) {
      context.header.fill_at(context.member.revision(), response->mutable_header());
      response->set_id(id);
      const auto lease = context.member.leases().find(id);
      if (!left || !lease) return response->set_ttl(-1);
      response->set_ttl(std::chrono::duration_cast<std::chrono::seconds>(*left).count());
      response->set_grantedttl(lease->ttl);
      if (!keys) return;
      for (auto& key : context.member.leases().keys(id)) response->add_keys(std::move(key));
    };
    const bool is_long = keys && context.member.leases().keys_exceed(id, kInlineKeyBytesMax);
    send_listing<LeaseTimeToLiveResponse>(context, is_long, connection, std::move(*reply), fill);
  });
}

void leases(Context& context, http::UnaryCall call) {
  const auto fill = [&context](LeaseLeasesResponse* response) {
    context.header.fill_at(context.member.revision(), response->mutable_header());
    for (const lease::Info& lease : context.member.leases().list()) response->add_leases()->set_id(lease.id);
  };
  with_reader(context, call.info.io_thread, false, std::move(call.reply),
              [&context, fill, connection = call.info.peer](mvcc::Reader&, http::Reply reply) {
                send_listing<LeaseLeasesResponse>(context, context.member.leases().size() > kInlineLeasesMax,
                                                  connection, std::move(reply), fill);
              });
}

// Seconds left of a lease; 0: there is none.
struct Renewal {
  int64_t lease = 0;
  int64_t ttl = 0;
};

// Those that are decided later, in the order of their requests.
class RenewalQueue {
 public:
  explicit RenewalQueue(std::shared_ptr<http::ServerStream> stream) : stream_(std::move(stream)) {}

  uint64_t expect() {
    MutexLock lock(mutex_);
    renewals_.emplace_back();
    return first_ + renewals_.size() - 1;
  }
  void decide(uint64_t place, Result<Renewal> renewal) {
    {
      MutexLock lock(mutex_);
      if (place < first_) return;
      renewals_[place - first_] = std::move(renewal);
    }
    stream_->wake();
  }
  // The next one, if it is decided.
  std::optional<Result<Renewal>> take() {
    MutexLock lock(mutex_);
    if (renewals_.empty() || !renewals_.front()) return std::nullopt;
    auto renewal = std::move(renewals_.front());
    renewals_.pop_front();
    ++first_;
    return renewal;
  }
  size_t size() const {
    MutexLock lock(mutex_);
    return renewals_.size();
  }

 private:
  const std::shared_ptr<http::ServerStream> stream_;
  mutable Mutex mutex_;
  std::deque<std::optional<Result<Renewal>>> renewals_ GUARDED_BY(mutex_);
  uint64_t first_ GUARDED_BY(mutex_) = 0;
};

// Most clients send one keepalive on a stream, or one after the other, and most are decided at once: they cost no queue
// and no other thread.
class KeepAlive final : public http::StreamHandler {
 public:
  KeepAlive(Context& context, http::StreamStart start)
      : context_(context),
        stream_(std::move(start.stream)),
        meter_(start.info.peer != nullptr ? start.info.peer->meter : nullptr) {}

  bool may_receive() override { return waiting() < kKeepAlivesInFlightMax; }
  void on_message(http::MessagePtr request) override {
    const int64_t id = static_cast<const LeaseKeepAliveRequest&>(*request).id();
    context_.counters.leases_renewed.add();
    if (!decided_ && waiting() == 0) {
      if (const auto ttl = context_.member.renew_at_once(id)) {
        decided_ = {id, *ttl};
        return;
      }
    }
    if (!later_) later_ = std::make_shared<RenewalQueue>(stream_);
    context_.member.keep_alive(id, [queue = later_, id, place = later_->expect()](Result<int64_t> ttl) {
      queue->decide(place, ttl ? Result<Renewal>({id, *ttl}) : ::fail(std::move(ttl.error())));
    });
  }
  void on_half_close() override { half_closed_ = true; }
  void pull(http::Sink& sink) override {
    if (decided_ && !sink.full()) send(sink, *std::exchange(decided_, std::nullopt));
    while (later_ && !decided_ && !sink.full()) {
      const auto renewal = later_->take();
      if (!renewal) break;
      if (!*renewal) return stream_->finish(::fail(renewal->error()));
      send(sink, **renewal);
    }
    if (half_closed_ && !decided_ && waiting() == 0) stream_->finish({});
  }

 private:
  size_t waiting() const { return later_ ? later_->size() : 0; }
  void send(http::Sink& sink, const Renewal& renewal) const {
    LeaseKeepAliveResponse response;
    context_.header.fill_at(context_.member.revision(), response.mutable_header());
    response.set_id(renewal.lease);
    response.set_ttl(renewal.ttl);
    if (meter_ != nullptr) meter_->renewed_lease(std::chrono::seconds(renewal.ttl));
    sink.send(response);
  }

  Context& context_;
  const std::shared_ptr<http::ServerStream> stream_;
  const std::shared_ptr<clients::Meter> meter_;  // null: the connection is not accounted for
  std::optional<Renewal> decided_;               // goes before what is in the queue
  std::shared_ptr<RenewalQueue> later_;          // null: none had to wait yet
  bool half_closed_ = false;
};

}  // namespace

void add_lease(http::Router& router, Context& context) {
  const Routes routes{router, context, "/etcdserverpb.Lease/"};
  routes.add<LeaseGrantRequest>("LeaseGrant", {"/v3/lease/grant"}, handle_write<LeaseGrantRequest, LeaseGrantResponse>);
  routes.add<LeaseRevokeRequest>("LeaseRevoke", {"/v3/lease/revoke", "/v3/kv/lease/revoke"},
                                 handle_write<LeaseRevokeRequest, LeaseRevokeResponse>);
  routes.add<LeaseTimeToLiveRequest>("LeaseTimeToLive", {"/v3/lease/timetolive", "/v3/kv/lease/timetolive"},
                                     time_to_live);
  routes.add<LeaseLeasesRequest>("LeaseLeases", {"/v3/lease/leases", "/v3/kv/lease/leases"}, leases);
  router.stream({.name = "/etcdserverpb.Lease/LeaseKeepAlive",
                 .paths = {"/v3/lease/keepalive"},
                 .request = &LeaseKeepAliveRequest::default_instance(),
                 .open = [&context](http::StreamStart start) -> Result<std::unique_ptr<http::StreamHandler>> {
                   return std::make_unique<KeepAlive>(context, std::move(start));
                 }});
}

}  // namespace rpc
