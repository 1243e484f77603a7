#include "member/data/founding.h"

#include <openssl/evp.h>

#include <algorithm>
#include <array>

#include "api/rpc.pb.h"
#include "base/check.h"
#include "base/text.h"
#include "member/data/local_view.h"

namespace member {
namespace {

// The first eight bytes of the SHA-1, big end first: etcd's way to make an id.
uint64_t id_of(const std::string& text) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  unsigned int size = 0;
  CHECK(EVP_Digest(text.data(), text.size(), digest.data(), &size, EVP_sha1(), nullptr) == 1, "sha1");
  uint64_t id = 0;
  for (int i = 0; i < 8; ++i) id = id << 8 | digest[static_cast<size_t>(i)];
  return id;
}

uint64_t member_id_of(std::vector<std::string> urls, const std::string& token) {
  std::sort(urls.begin(), urls.end());
  std::string text;
  for (const std::string& url : urls) text += url;
  return id_of(text + token);
}

uint64_t cluster_id_of(std::vector<uint64_t> members) {
  std::sort(members.begin(), members.end());
  std::string text;
  for (const uint64_t id : members) {
    for (int shift = 56; shift >= 0; shift -= 8) text.push_back(static_cast<char>(id >> shift & 0xff));
  }
  return id_of(text);
}

bool same_urls(std::vector<std::string> a, std::vector<std::string> b) {
  std::sort(a.begin(), a.end());
  std::sort(b.begin(), b.end());
  return a == b;
}

Founding found_new(const Options& options) {
  std::vector<Options::InitialMember> initial = options.initial_cluster;
  if (initial.empty()) initial.push_back({options.name, options.peer_urls});
  Founding founding;
  std::vector<uint64_t> ids;
  for (const auto& from : initial) {
    apply::Member& member = founding.members.emplace_back();
    member.id = member_id_of(from.peer_urls, options.cluster_token);
    member.peer_urls = from.peer_urls;
    ids.push_back(member.id);
    if (from.name == options.name) founding.identity.member_id = member.id;
  }
  founding.identity.cluster_id = cluster_id_of(ids);
  return founding;
}

// Needs no leader. Empty if the reachable members cannot prove which id this member has.
std::optional<Founding> found_by_local_views(const Options& options, const AskCluster& ask) {
  std::vector<LocalView> views;
  for (const auto& other : options.initial_cluster) {
    if (other.name == options.name) continue;
    const auto answer = ask(other.peer_urls, Network::Question::kLocalView);
    auto view = answer ? decode_local_view(as_bytes(*answer)) : std::nullopt;
    if (!view) continue;
    views.push_back(std::move(*view));
    const std::vector<apply::Member>& members = newest_applied(views).members;
    for (const apply::Member& member : members) {
      const bool has_started = !member.name.empty();  // with another data directory
      if (has_started || !same_urls(member.peer_urls, options.peer_urls) || !proves_membership(views, member.id)) {
        continue;
      }
      return Founding{.identity = {.cluster_id = views.front().cluster_id, .member_id = member.id},
                      .members = members,
                      .joins = true};
    }
  }
  return std::nullopt;
}

Result<Founding> found_existing(const Options& options, const AskCluster& ask) {
  std::vector<std::string> others;
  for (const auto& member : options.initial_cluster) {
    if (member.name != options.name) others.insert(others.end(), member.peer_urls.begin(), member.peer_urls.end());
  }
  if (others.empty() || !ask) {
    return ::fail(Code::kInvalidArgument,
                  "--initial-cluster-state=existing: --initial-cluster names no other member to contact");
  }
  if (auto founding = found_by_local_views(options, ask)) return std::move(*founding);
  const auto answer = ask(others, Network::Question::kMembers);
  if (!answer) {
    // The others may have applied this member's addition meanwhile, and lost their quorum by it.
    if (auto founding = found_by_local_views(options, ask)) return std::move(*founding);
    return ::fail(answer.error());
  }
  etcdserverpb::MemberListResponse list;
  if (!list.ParseFromString(*answer) || list.header().cluster_id() == 0) {
    return ::fail(Code::kUnavailable,
                  "the cluster at " + comma_separated(others) + " did not return a valid member list");
  }
  Founding founding;
  founding.joins = true;
  founding.identity.cluster_id = list.header().cluster_id();
  for (const auto& from : list.members()) {
    const apply::Member& member = founding.members.emplace_back(apply::from_message(from));
    if (!same_urls(member.peer_urls, options.peer_urls)) continue;
    // Storing this ID would make the directory useless once the member has been removed and added again.
    if (!member.name.empty()) return ::fail(Code::kFailedPrecondition, other_folder(member.id));
    founding.identity.member_id = member.id;
  }
  if (founding.identity.member_id == 0) {
    return ::fail(Code::kFailedPrecondition,
                  "the cluster has no member with the peer URLs " + comma_separated(options.peer_urls) +
                      ". Add it first (`member add`), with exactly these URLs, then start it");
  }
  return founding;
}

}  // namespace

wal::Identity identity_of(const Options& options) { return found_new(options).identity; }

Result<Founding> found(const Options& options, const AskCluster& ask) {
  TRY(options.initial_cluster_legal);
  if (options.join_existing) return found_existing(options, ask);
  Founding founding = found_new(options);
  if (founding.identity.member_id == 0) {
    return ::fail(Code::kInvalidArgument, "--initial-cluster has no entry for --name " + options.name);
  }
  return founding;
}

bool bootstrapped_with_other_token(const Options& options, uint64_t cluster_id,
                                   const std::vector<apply::Member>& members) {
  std::vector<uint64_t> ids;
  for (const apply::Member& member : members) ids.push_back(member.id);
  const auto yields_an_id = [&](const std::vector<std::string>& urls) {
    return std::ranges::count(ids, member_id_of(urls, options.cluster_token)) > 0;
  };
  return cluster_id_of(ids) == cluster_id && !yields_an_id(options.peer_urls) &&
         std::ranges::none_of(members, yields_an_id, &apply::Member::peer_urls) &&
         std::ranges::none_of(options.initial_cluster, yields_an_id, &Options::InitialMember::peer_urls);
}

uint64_t restored_cluster_id(uint64_t cluster_id, Bytes state) {
  append_integer(state, cluster_id);
  return id_of(state);
}

Bytes describe(uint64_t cluster_id, const std::vector<apply::Member>& members) {
  etcdserverpb::MemberListResponse list;
  list.mutable_header()->set_cluster_id(cluster_id);
  for (const apply::Member& member : members) *list.add_members() = apply::to_message(member);
  return list.SerializeAsString();
}

std::string other_folder(uint64_t member_id) {
  return "member " + hex_text(member_id) +
         " has already been bootstrapped with a different data directory, which holds its votes and log. Start it with "
         "that directory, or remove the member, add it again and start it with --initial-cluster-state=existing and a "
         "new --data-dir";
}

raft::Membership membership_of(const std::vector<apply::Member>& members) {
  raft::Membership membership;
  for (const apply::Member& member : members) {
    (member.is_learner ? membership.learners : membership.voters).push_back(member.id);
  }
  std::sort(membership.voters.begin(), membership.voters.end());
  std::sort(membership.learners.begin(), membership.learners.end());
  return membership;
}

}  // namespace member
