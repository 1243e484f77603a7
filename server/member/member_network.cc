#include <algorithm>

#include "base/log.h"
#include "member/member_of.h"
#include "raft/wire.h"

namespace member {

Status MemberOf::connect() {
  if (!network_) return {};
  tell_network();
  return network_->start(*this);
}

void MemberOf::on_frame(uint64_t from, Network::Lane lane, Bytes frame) {
  switch (lane) {
    case Network::Lane::kControl:
    case Network::Lane::kAppend: {
      auto message = raft::decode(as_bytes(frame));
      if (!message || message->from != from || message->to != member_id()) {
        log_warn("dropped a frame from a peer",
                 {{"from", from}, {"error", message ? "wrong sender or recipient" : message.error().message}});
        return;
      }
      return loop_->receive(std::move(*message));
    }
    case Network::Lane::kForward:
      return loop_->receive_forwarded(from, std::move(frame));
    case Network::Lane::kSnapshot:
      if (!is_piece_request(as_bytes(frame))) return receiver_->take(from, std::move(frame));
      if (!hash_check_->is_diverged()) snapshots_->serve(from, std::move(frame));
      return;
  }
}

void MemberOf::on_unreachable(uint64_t peer) {
  loop_->unreachable(peer);
  receiver_->unreachable(peer);
}

void MemberOf::on_disconnected(uint64_t peer) { loop_->disconnected(peer); }

void MemberOf::on_removed(uint64_t peer) { loop_->refused_as_removed(peer); }

void MemberOf::on_other_folder() { failure_.stop({Code::kFailedPrecondition, other_folder(member_id())}); }

// Not from what is applied here so far: one that was removed and added again must not hear of its former id, under
// which it has voted and acknowledged what it has forgotten. But a second voter joins while there is no majority
// without it.
void MemberOf::describe_cluster(Network::Question question, std::function<void(Bytes)> answer) {
  // Earlier releases accepted peer URLs that do not fit into a handshake.
  answer = [send = std::move(answer)](Bytes description) {
    constexpr size_t kDescriptionBytesMax = 1'000'000;
    if (description.size() <= kDescriptionBytesMax) return send(std::move(description));
    log_warn(
        "the member list is too long to send to a joining member; shorten the peer URLs with `conclavectl member "
        "update`");
    send({});
  };
  if (question == Network::Question::kLocalView) {
    return loop_->member_lists([this, answer = std::move(answer)](std::vector<MemberList> lists) {
      answer(encode(LocalView{cluster_id(), member_id(), std::move(lists)}));
    });
  }
  loop_->certain_members([this, answer = std::move(answer)](const std::vector<apply::Member>& certain) {
    if (!certain.empty()) return answer(describe(cluster_id(), certain));
    linearize([this, answer](const Status& status) {
      answer(status ? describe(cluster_id(), applier_->members()) : Bytes());
    });
  });
}

// The loop's thread, and connect().
void MemberOf::tell_network() {
  if (!network_) return;
  std::vector<Network::Peer> peers;
  for (const apply::Member& member : applier_->members()) {
    if (member.id != member_id()) peers.push_back({member.id, member.peer_urls, member.folder_id});
  }
  network_->set_peers(std::move(peers), applier_->removed_members());
}

void MemberOf::make_snapshot(uint64_t to, uint64_t index_min) {
  if (hash_check_->is_diverged()) return loop_->snapshot_made(to, std::nullopt);
  snapshots_->ask(index_min, [this, to](Result<SnapshotInfo> made) {
    if (!made) {
      log_warn("cannot create a snapshot for a lagging member", {{"to", to}, {"error", made.error().message}});
      return loop_->snapshot_made(to, std::nullopt);
    }
    log_info("offering a snapshot to a lagging member",
             {{"to", to}, {"index", made->at.index}, {"bytes", made->bytes}});
    // A snapshot has no tokens, so its recipient gets them from the log that follows it.
    if (std::exchange(tokens_follow_index_, made->at.index) != made->at.index) replicate_tokens(Time::zero());
    loop_->snapshot_made(to, raft::SnapshotPoint{made->at.index, made->at.term});
  });
}

}  // namespace member
