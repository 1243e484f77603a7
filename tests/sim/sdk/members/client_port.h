// The client port of one running member: the production router, gate and services, without sockets or threads.
#pragma once

#include <memory>
#include <vector>

#include "base/memory_disk.h"
#include "base/worker_pool.h"
#include "rpc/access/gate.h"
#include "rpc/services/auth.h"
#include "rpc/services/context.h"
#include "sim/sdk/members/json_call.h"

namespace sim::sdk {

// Close it before its member ends, and destroy it afterwards: the member's pending replies refer to the gate.
class ClientPort {
 public:
  struct Options {
    uint64_t seed = 0;
    bool etcd_features = false;
    uint64_t cluster_id_offset = 0;  // added to the ID in responses, as a restore changes it
  };
  ClientPort(member::Member& member, Clock& clock, Disk& disk, const Options& options);

  std::weak_ptr<MemberCall> accept(RequestHead head, Respond respond);
  bool poll();  // does the work of the I/O thread and of the workers; false if there was none
  void sweep();
  void close(bool reset_connections);

 private:
  class Header final : public rpc::HeaderSource {
   public:
    Header(const member::Member& member, uint64_t offset) : real_(member), offset_(offset) {}
    void fill(etcdserverpb::ResponseHeader* header) const override {
      real_.fill(header);
      header->set_cluster_id(header->cluster_id() + offset_);
    }

   private:
    const rpc::MemberHeader real_;
    const uint64_t offset_;
  };

  bool has_leader() const { return member_.state().raft.leader != raft::kNobody; }

  member::Member& member_;
  const bool etcd_features_;
  SeededRandom random_;
  World world_;
  bool woken_ = false;
  Time leader_seen_at_;
  metrics::Registry metrics_;
  rpc::Readers readers_{1};
  const Header header_;
  rpc::Counters counters_{metrics_};
  rpc::Context context_{member_, header_, readers_, counters_, {}};
  rpc::Authenticator authenticator_{member_, world_, {}};
  rpc::Gate gate_{member_, authenticator_, nullptr, metrics_};
  auth::PasswordCache passwords_{random_};
  http::Router router_;
  WorkerPool workers_{"simulated", 0, SIZE_MAX};
  std::vector<std::shared_ptr<JsonCall>> calls_;
};

}  // namespace sim::sdk
