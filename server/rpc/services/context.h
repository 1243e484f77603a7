// What the services share: the member, the limits, and one reader an io thread.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "http/router/handler.h"
#include "member/member.h"
#include "metrics/registry.h"
#include "rpc/header.h"
#include "rpc/reads/large_reads.h"
#include "rpc/reads/write_responses.h"
#include "rpc/services/turns.h"

namespace clients {
class Monitor;
}

namespace rpc {

struct Limits {
  size_t request_bytes_max = 1536 * 1024;  // --max-request-bytes
  size_t txn_ops_max = 128;                // --max-txn-ops
};

// What the requests share that an io thread handles in one wake-up: one mvcc::Reader, made by the first of them, so
// that it is never older than any of them, and one wake-up of the loop for all that they propose.
class Readers {
 public:
  explicit Readers(size_t io_threads) : slots_(io_threads) {}
  void serve(member::Member& member) { member_ = &member; }  // before the first request
  mvcc::Reader& of(size_t io_thread) {
    auto& slot = slots_[io_thread].reader;
    if (!slot) slot = member_->reader();
    return *slot;
  }
  http::BatchHooks hooks() {
    return {.begin = [this](size_t io_thread) { slots_[io_thread].wakes.begin(); },
            .end =
                [this](size_t io_thread) {
                  slots_[io_thread].wakes.end();
                  slots_[io_thread].reader.reset();
                }};
  }

 private:
  struct alignas(64) Slot {  // each thread its own cache line
    std::unique_ptr<mvcc::Reader> reader;
    member::WakeBatch wakes;
  };
  member::Member* member_ = nullptr;
  std::vector<Slot> slots_;
};

class MemberHeader final : public HeaderSource {
 public:
  explicit MemberHeader(const member::Member& member) : member_(member) {}
  void fill(etcdserverpb::ResponseHeader* header) const override {
    header->set_cluster_id(member_.cluster_id());
    header->set_member_id(member_.member_id());
    header->set_raft_term(member_.term());
  }

 private:
  const member::Member& member_;
};

struct Counters {
  explicit Counters(metrics::Registry& registry);
  metrics::Counter& puts;
  metrics::Counter& ranges;
  metrics::Counter& deletes;
  metrics::Counter& txns;
  metrics::Counter& leases_granted;
  metrics::Counter& leases_revoked;
  metrics::Counter& leases_renewed;
  metrics::Histogram& lease_ttls;
  metrics::Counter& promotions;
  metrics::Counter& health_successes;
  metrics::Counter& health_failures;
  metrics::Counter& failed_promotions(Code reason);
  metrics::Registry& registry;
};

// All outlive the router that the services are registered with.
struct Context {
  member::Member& member;
  const HeaderSource& header;
  Readers& readers;
  Counters& counters;
  Limits limits;
  LargeReads* large = nullptr;                // null: every answer is made where the call is handled
  Turns* turns = nullptr;                     // null: no locks and campaigns
  WriteResponses* write_responses = nullptr;  // null: they are sent without a limit on their memory
};

// Registers the unary methods of one service.
struct Routes {
  http::Router& router;
  Context& context;
  std::string service;  // "/etcdserverpb.KV/"

  template <class Request>
  void add(const char* name, std::vector<std::string> paths, void (*handle)(Context&, http::UnaryCall),
           bool waits = false) const {
    router.unary({.name = service + name,
                  .paths = std::move(paths),
                  .request = &Request::default_instance(),
                  .handler = [&context = context, handle](http::UnaryCall call) { handle(context, std::move(call)); },
                  .waits = waits});
  }
};

// One function a service, each in the file of its name.
void add_kv(http::Router& router, Context& context);
void add_once(http::Router& router, Context& context);
void add_batch(http::Router& router);                           // after add_kv() and add_once()
void add_range_stream(http::Router& router, Context& context);  // of KV
void add_lease(http::Router& router, Context& context);
void add_cluster(http::Router& router, Context& context);
void add_maintenance(http::Router& router, Context& context);
void add_clients(http::Router& router, Context& context, clients::Monitor& monitor);
void add_election(http::Router& router, Context& context);
void add_lock(http::Router& router, Context& context);
void add_grpc_health(http::Router& router);
void add_reflection(http::Router& router);
void add_health(http::Router& router, Context& context);
void add_info(http::Router& router, Context& context, metrics::Registry& registry);  // /metrics and its gauges
void add_version(http::Router& router);                                              // /version
void add_peer_info(http::Router& router, Context& context);                          // /members

// For what is proposed in the name of a call; `reply` must be kept by its `done`.
inline member::Wanted wanted_by(const http::Reply& reply) {
  return [&reply] { return reply.surely_wanted(); };
}

// The state machine authorizes an Entry or a MembershipChange for this caller.
template <class Command, class Caller>
void set_caller(Command& command, const Caller& caller) {
  if (!caller.user.empty()) command.set_user(caller.user);
  command.set_auth_revision(caller.auth_revision);
}

template <class Response>
void send_write_response(Context& context, const ConnectionId& connection, bool in_batch, apply::Message message,
                         http::Reply reply) {
  auto& response = static_cast<Response&>(*message);
  context.header.fill(response.mutable_header());
  const size_t bytes = context.write_responses == nullptr ? 0 : response.ByteSizeLong();
  if (bytes <= WriteResponses::kUncountedBytes) {
    return reply.send(std::unique_ptr<const google::protobuf::Message>(std::move(message)));
  }
  const auto dropped = [](const http::Message& unsent, const std::string& cause) {
    return apply::applied_without_response(static_cast<const Response&>(unsent), cause);
  };
  context.write_responses->send(
      {std::move(message), bytes, response.header().revision(), std::move(reply), connection, !in_batch, dropped});
}

// Proposes what the call asks for and answers the call with what apply made of it.
template <class Response>
void propose(Context& context, conclavepb::Entry command, http::UnaryCall& call) {
  set_caller(command, call.info);
  // std::function wants to be copied, a Reply does not.
  auto shared = std::make_shared<http::Reply>(std::move(call.reply));
  shared->mark_wait(true);
  auto answer = [&context, shared, connection = call.info.peer,
                 in_batch = call.info.batch_read_bytes != nullptr](Result<apply::Message> done) {
    shared->mark_wait(false);
    if (!done) return shared->send(::fail(std::move(done.error())));
    send_write_response<Response>(context, connection, in_batch, std::move(*done), std::move(*shared));
  };
  context.member.propose(std::move(command), std::move(answer), wanted_by(*shared));
}

// What a read that failed is answered with. Damage stops the member: the next read might not notice it.
inline void refuse_read(Context& context, http::Reply reply, const Error& error) {
  if (error.code == Code::kDataLoss) context.member.damaged(error);
  reply.send(::fail(error));
}

// Calls read(reader, reply) with a reader that has seen everything that was acknowledged before the call (with
// `serializable`: whatever is at hand), on this io thread if possible.
template <class Read>
void with_reader(Context& context, size_t io_thread, bool serializable, http::Reply reply, Read read) {
  if (serializable || context.member.linearizable_now()) {
    if (io_thread == http::kNoIoThread) return read(*context.member.reader(), std::move(reply));
    read(context.readers.of(io_thread), std::move(reply));
    return;
  }
  auto shared = std::make_shared<http::Reply>(std::move(reply));
  shared->mark_wait(true);
  context.member.linearize([&context, shared, read = std::move(read)](Status status) mutable {
    shared->mark_wait(false);
    if (!status) return shared->send(::fail(std::move(status.error())));
    const auto reader = context.member.reader();
    read(*reader, std::move(*shared));
  });
}

}  // namespace rpc
