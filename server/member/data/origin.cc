#include "member/data/origin.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string>

#include "base/crc32c.h"
#include "base/log.h"
#include "base/text.h"
#include "base/url.h"
#include "member/data/forced_start.h"
#include "member/data/founding.h"
#include "member/data/generation.h"

namespace member {
namespace {

constexpr size_t kOriginHostsBytesMax = 4000;  // a longer list is compared by its beginning
constexpr size_t kOriginBytesMax = 4096;

struct Origin {
  std::string token_hash;
  std::string hosts;
  friend bool operator==(const Origin&, const Origin&) = default;
};

std::string origin_path(const Options& options) { return options.data_dir + "/ORIGIN"; }

// Without scheme and port, which change with TLS. A Unix socket's path counts as its host.
void add_hosts(const std::vector<std::string>& urls, std::set<std::string>& hosts) {
  for (const std::string& text : urls) {
    const auto url = ::parse_url(text);
    if (!url) continue;
    hosts.insert(url->is_socket() ? url->path : lower_case(url->host));
  }
}

std::string host_list(const std::set<std::string>& hosts) {
  return comma_separated(hosts).substr(0, kOriginHostsBytesMax);
}

Origin origin_of(const Options& options) {
  std::set<std::string> hosts;
  add_hosts(options.peer_urls, hosts);
  return {hex_text(crc32c(as_bytes(options.cluster_token))), host_list(hosts)};
}

Result<std::optional<Origin>> read_origin(Disk& disk, const Options& options) {
  TRY_ASSIGN(const auto line, read_line(disk, origin_path(options), kOriginBytesMax));
  if (!line) return std::nullopt;
  const std::string fields = line->substr(0, line->rfind(' '));
  const size_t space = fields.find(' ');
  if (*line != current_line(fields) || space == std::string::npos) {
    return ::fail(Code::kDataLoss, origin_path(options) +
                                       ": corrupt: checksum mismatch. Make sure that this directory is not a copy, "
                                       "then remove the file");
  }
  return Origin{fields.substr(0, space), fields.substr(space + 1)};
}

Status refuse_copy(Disk& disk, const Options& options, const std::string& earlier_hosts) {
  if (options.accept_moved_data_dir || options.bootstrap_flags_omitted) return {};
  // With the marker, --force-new-cluster may be ignored, and the copy would keep its peers.
  const std::string marker = forced_marker_path(options.data_dir);
  TRY_ASSIGN(const bool was_forced, disk.exists(marker));
  if (options.force_new_cluster && !was_forced) return {};
  return ::fail(Code::kFailedPrecondition,
                options.data_dir +
                    " looks like a copy of another deployment's data directory: both --initial-cluster-token and "
                    "the peer host have changed (from " +
                    earlier_hosts + " to " + origin_of(options).hosts +
                    "). A copy would join the original cluster and can make it lose writes. To use the data in a "
                    "separate cluster, "
                    "run `conclave snapshot restore` into an empty directory, or " +
                    (was_forced ? "remove " + marker + " and " : "") +
                    "start one copy with --force-new-cluster. If the member itself has moved and the original "
                    "directory will never "
                    "be used again, start it once with --accept-moved-data-dir");
}

}  // namespace

Status check_origin(Disk& disk, const Options& options) {
  TRY_ASSIGN(const auto recorded, read_origin(disk, options));
  const Origin current = origin_of(options);
  if (!recorded || recorded->token_hash == current.token_hash || recorded->hosts == current.hosts) return {};
  return refuse_copy(disk, options, recorded->hosts);
}

Status check_unrecorded_origin(Disk& disk, const Options& options, uint64_t cluster_id,
                               const std::vector<apply::Member>& members) {
  TRY_ASSIGN(const bool recorded, disk.exists(origin_path(options)));
  if (recorded || members.size() < 2 || !bootstrapped_with_other_token(options, cluster_id, members)) return {};
  std::set<std::string> stored;
  for (const apply::Member& member : members) add_hosts(member.peer_urls, stored);
  // After `member update`, a member's own flags may be outdated. So any host of the cluster counts.
  std::set<std::string> configured;
  add_hosts(options.peer_urls, configured);
  for (const Options::InitialMember& member : options.initial_cluster) add_hosts(member.peer_urls, configured);
  if (std::ranges::any_of(configured, [&](const std::string& host) { return stored.contains(host); })) return {};
  return refuse_copy(disk, options, "one of " + host_list(stored));
}

Status record_origin(Disk& disk, const Options& options) {
  if (options.accept_moved_data_dir) {
    log_warn("--accept-moved-data-dir disables the check for copied data directories; remove it after this start");
  }
  TRY_ASSIGN(const auto recorded, read_origin(disk, options));
  const Origin current = origin_of(options);
  if (options.bootstrap_flags_omitted || recorded == current) return {};
  Status written = write_line(disk, origin_path(options), current_line(current.token_hash + " " + current.hosts));
  if (written || written.error().code != Code::kResourceExhausted) return written;
  log_warn("cannot record the cluster token and peer host; the next start tries again",
           {{"error", written.error().message}});
  return {};
}

}  // namespace member
