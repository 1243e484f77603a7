// What a link says to the operator when it cannot reach its peer or is refused by it, and what to do about it.
#include "base/log.h"
#include "base/text.h"
#include "peer/link.h"

namespace peer {

bool Link::log_due(const std::string& what) {
  // All lanes share one message.
  return core_.log_limit.due(core_.timing.now(), what + " " + hex_text(peer_));
}

void Link::failed(const Error& error) {
  if (!log_due("dial")) return;
  const bool renewal = state_ == State::kUp && !reverse_;
  log_warn(renewal ? "cannot renew the TLS connection to a peer; retrying" : "cannot reach a peer; retrying",
           {{"peer", hex_text(peer_)}, {"url", url()}, {"error", error.message}});
}

void Link::refused(const Answer& answer) {
  const std::string peer = hex_text(peer_);
  const std::string own = hex_text(core_.options.member_id);
  const TimePoint now = core_.timing.now();
  switch (answer.verdict) {
    case Verdict::kAccepted:
      return;
    case Verdict::kWrongCluster:
      if (!log_due("cluster")) return;
      return log_error(
          "a peer belongs to another cluster; check --initial-cluster, --initial-cluster-token and the data directory "
          "of both members. A member that was added but started without --initial-cluster-state=existing needs that "
          "flag and an empty data directory",
          {{"peer", peer},
           {"url", url()},
           {"own_cluster", hex_text(core_.options.cluster_id)},
           {"its_cluster", hex_text(answer.cluster)}});
    case Verdict::kWrongMember:
      if (!log_due("member")) return;
      return log_error(
          "another member responds at a peer's URL; correct the URL with `member update`, or start the right member "
          "there",
          {{"peer", peer}, {"url", url()}, {"found", hex_text(answer.member)}});
    case Verdict::kUnknownSender:
      // At a start the other one may not know its cluster yet, and a new member joins before everybody heard of it.
      if (unknown_since_ == TimePoint()) unknown_since_ = now;
      if (now - unknown_since_ < kUnknownNormal || !log_due("unknown")) return;
      return log_warn(
          "a peer does not know this member; if this persists, add it with `member add` or start it with the member "
          "list of its cluster",
          {{"peer", peer}, {"url", url()}, {"own_id", own}});
    case Verdict::kRemoved:
      if (log_due("removed")) {
        log_error(
            "a peer reports that this member was removed from the cluster, by `member remove` or because the peer was "
            "started with --force-new-cluster; this member stops unless a quorum is possible without such peers",
            {{"peer", peer}, {"own_id", own}});
      }
      if (core_.removed_by.insert(peer_).second) core_.receiver->on_removed(peer_);
      return;
    case Verdict::kOtherFolder:
      if (log_due("folder")) {
        log_error(
            "member was bootstrapped with a different data directory; start it with that directory, or remove and "
            "re-add the member",
            {{"peer", peer}, {"own_id", own}});
      }
      if (!std::exchange(core_.told_other_folder, true)) core_.receiver->on_other_folder();
      return;
    case Verdict::kTooNew:
    case Verdict::kNotUnderstood:
      if (!log_due("words")) return;
      return log_error("a peer does not accept this member's protocol; check the versions of both",
                       {{"peer", peer}, {"url", url()}, {"its_words", answer.text.substr(0, kRefusalTextBytesMax)}});
  }
}

}  // namespace peer
