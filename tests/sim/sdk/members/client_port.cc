#include "sim/sdk/members/client_port.h"

#include <utility>

#include "rpc/services/watch.h"

namespace sim::sdk {

ClientPort::ClientPort(member::Member& member, Clock& clock, Disk& disk, const Options& options)
    : member_(member),
      etcd_features_(options.etcd_features),
      random_(options.seed),
      world_{clock, random_, disk},
      leader_seen_at_(clock.monotonic()),
      header_(member, options.cluster_id_offset) {
  readers_.serve(member);
  router_.intercept({&gate_});
  rpc::add_auth(router_, {context_, authenticator_, workers_, passwords_, random_});
  rpc::add_kv(router_, context_);
  if (!etcd_features_) {
    rpc::add_once(router_, context_);
    rpc::add_batch(router_);
  }
  rpc::add_watch(router_, member.watches(), header_, workers_);
  rpc::add_lease(router_, context_);
  rpc::add_cluster(router_, context_);
  rpc::add_maintenance(router_, context_);
  rpc::add_health(router_, context_);
}

std::weak_ptr<MemberCall> ClientPort::accept(RequestHead head, Respond respond) {
  if (etcd_features_) head.wants_heartbeats = head.wants_duplex = false;
  const http::Router::Endpoint* endpoint = router_.find_path(head.path);
  const bool lacks_leader = head.needs_leader && !has_leader();
  auto call = std::make_shared<JsonCall>(std::move(head), std::move(respond), woken_);
  if (endpoint == nullptr) {
    call->refuse({Code::kNotFound, "Not Found"});
  } else if (lacks_leader) {
    call->refuse(member::no_leader_error());
  } else {
    call->route(*endpoint);
    calls_.push_back(call);
  }
  return call;
}

bool ClientPort::poll() {
  if (!std::exchange(woken_, false)) return workers_.run_one();
  const http::BatchHooks hooks = readers_.hooks();
  hooks.begin(0);
  for (const auto& call : calls_) call->pump();
  hooks.end(0);
  std::erase_if(calls_, [](const auto& call) { return call->over(); });
  return true;
}

void ClientPort::sweep() {
  const Time now = world_.clock.monotonic();
  if (has_leader()) leader_seen_at_ = now;
  for (const auto& call : calls_) call->sweep(now, now - leader_seen_at_ > member_.options().election_timeout);
}

void ClientPort::close(bool reset_connections) {
  for (const auto& call : std::exchange(calls_, {})) {
    if (reset_connections) call->reset();
    call->hang_up();
  }
  workers_.stop();
}

}  // namespace sim::sdk
