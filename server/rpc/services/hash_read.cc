#include "rpc/services/hash_read.h"

#include <algorithm>
#include <utility>

#include "mvcc/content_hash.h"
#include "mvcc/kv_hash.h"

namespace rpc {
namespace {

using etcdserverpb::HashKVRequest;
using etcdserverpb::HashKVResponse;
using etcdserverpb::HashRequest;
using etcdserverpb::HashResponse;
using mvcc::KvHash;

// On the threads for large reads: the answer is small, the reading is not.
template <class Response>
class HashRead final : public LargeRead {
 public:
  using Finish = void (*)(Context&, const KvHash&, Response&);
  HashRead(Context& context, int64_t revision, Finish finish) : context_(context), hash_(revision), finish_(finish) {}

  Result<bool> next(mvcc::Reader& reader, http::PartsEncoder& to) override {
    TRY_ASSIGN(const bool done, hash_.next(reader));
    if (done) to.add(response());
    return done;
  }
  bool one_piece_a_turn() const override { return true; }
  void restart() override {}

  // Where there are no such threads (tests).
  Result<Response> all_at_once() {
    while (true) {
      TRY_ASSIGN(const bool done, hash_.next(*context_.member.reader()));
      if (done) return response();
    }
  }

 private:
  Response response() {
    Response response;
    context_.header.fill_at(hash_.latest(), response.mutable_header());
    finish_(context_, hash_, response);
    return response;
  }

  Context& context_;
  KvHash hash_;
  const Finish finish_;
};

template <class Response>
void answer(Context& context, std::unique_ptr<HashRead<Response>> read, http::Reply reply) {
  if (context.large != nullptr) return context.large->submit(std::move(read), std::move(reply));
  const auto response = read->all_at_once();
  if (!response) return refuse_read(context, std::move(reply), response.error());
  reply.send_now(*response);
}

}  // namespace

void hash_kv(Context& context, http::UnaryCall call) {
  const int64_t revision = call.take<HashKVRequest>()->revision();
  const auto finish = [](Context&, const KvHash& hash, HashKVResponse& response) {
    response.set_hash(hash.hash());
    response.set_compact_revision(hash.compacted());
    response.set_hash_revision(hash.revision());
  };
  answer(context, std::make_unique<HashRead<HashKVResponse>>(context, revision, finish), std::move(call.reply));
}

// What etcd documents as for tests only: everything, as it is now. Here: key-values, leases, users and roles.
void hash(Context& context, http::UnaryCall call) {
  call.take<HashRequest>();
  const auto finish = [](Context& from, const KvHash& hash, HashResponse& response) {
    std::vector<lease::Info> leases = from.member.leases().list();
    std::sort(leases.begin(), leases.end(), [](const auto& a, const auto& b) { return a.id < b.id; });
    uint64_t all = hash.hash();
    for (const lease::Info& lease : leases) {
      const int64_t numbers[] = {lease.id, lease.ttl};
      all = mvcc::hash_bytes({reinterpret_cast<const char*>(numbers), sizeof numbers}, all);
    }
    if (const auth::StatePtr state = from.member.auth().state(); state->in_use()) {
      all = mvcc::hash_bytes(state->stored().SerializeAsString(), all);
    }
    response.set_hash(static_cast<uint32_t>(all ^ all >> 32));
  };
  answer(context, std::make_unique<HashRead<HashResponse>>(context, 0, finish), std::move(call.reply));
}

}  // namespace rpc
