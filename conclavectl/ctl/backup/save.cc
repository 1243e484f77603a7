#include "ctl/backup/save.h"

#include <absl/strings/escaping.h>

#include <algorithm>

#include "ctl/backup/crypto.h"
#include "ctl/backup/origin.h"
#include "ctl/backup/snapshot_start.h"
#include "ctl/cli/endpoints.h"
#include "ctl/output/failure.h"
#include "ctl/output/progress.h"
#include "ctl/output/text.h"

namespace ctl::backup {
namespace {

constexpr std::size_t kSourceAttemptsMin = 3;  // one endpoint may be a load balancer

// A conclave::Exception would count as a failure of the member.
template <class T>
T encrypted_or_throw(conclave::Result<T> result) {
  if (result) return std::move(*result);
  const conclave::Error& error = result.error();
  throw Failure(error.code == conclave::Code::kInvalidArgument ? Exit::kBadArguments : Exit::kError, error.message);
}

// Encrypts, hashes and uploads one backup.
class BackupWriter {
 public:
  BackupWriter(Store& store, const Name& name, std::uint64_t snapshot_bytes, const SaveOptions& options)
      : store_(store),
        backup_{.name = name, .origin = options.origin},
        upload_(store.create(name.text(), snapshot_bytes)) {
    if (name.encrypted) encryption_ = encrypted_or_throw(conclave::AgeWriter::open(options.recipients));
  }

  void write(std::string_view bytes) {
    encryption_ ? upload(encrypted_or_throw(encryption_->write(bytes))) : upload(bytes);
  }

  StoredBackup commit() {
    if (encryption_) upload(encrypted_or_throw(encryption_->finish()));
    upload_->commit();
    const std::string name = backup_.name.text();
    write_beside(name + kChecksumSuffix,
                 absl::BytesToHexString(hash_.finish()) + "  " + name.substr(name.find('/') + 1));
    write_beside(origin_file(backup_), backup_.origin);
    return backup_;
  }

 private:
  void write_beside(const std::string& file, const std::string& line) {
    try {
      upload_ = store_.create(file, line.size() + 1);
      upload_->write(line + "\n");
      upload_->commit();
    } catch (const Failure& failure) {
      warn("the backup is complete, but has no " + file.substr(file.rfind('.')) + " file: " + failure.what());
    }
  }

  void upload(std::string_view bytes) {
    hash_.add(bytes);
    backup_.bytes += bytes.size();
    upload_->write(bytes);
  }

  Store& store_;
  StoredBackup backup_;
  std::unique_ptr<Upload> upload_;
  Sha256 hash_;
  std::optional<conclave::AgeWriter> encryption_;
};

// Empty for a healthy member.
std::string health_problem(const conclave::MemberStatus& status) {
  if (status.leader_id == 0) return "it has no leader";
  if (status.learner) return "it is a learner";
  const std::string own = "memberID:" + std::to_string(status.header.member_id) + " ";
  for (const std::string& error : status.errors) {
    const bool concerns_it = error.starts_with(own) || error.starts_with("memberID:0 ");
    if (concerns_it && error.find("CORRUPT") != std::string::npos) return "it has a CORRUPT alarm";
  }
  return {};
}

// A failure of the member throws conclave::Exception, and any other throws Failure.
StoredBackup save_from(Context& context, const std::string& endpoint, std::uint64_t cluster_id, Store& store,
                       const SaveOptions& options) {
  const auto member = conclave::Maintenance::open(context.options(), endpoint).or_throw();
  const conclave::CallOptions call{.stop = context.stop()};
  Name name{.cluster = hex_id(cluster_id),
            .time = current_time(),
            .id = options.id,
            .encrypted = !options.recipients.empty()};
  // This read is linearizable, so the member has caught up with a quorum when it returns.
  const auto current =
      number(member.client().range({.key = "health", .count_only = true, .call = call}).or_throw().revision);

  Progress progress("Saving backup");
  progress.update(0, 0);
  std::uint64_t received = 0;
  std::string first;
  std::optional<BackupWriter> writer;
  const auto take = [&](std::string_view bytes, std::uint64_t total) -> conclave::Status {
    progress.update(received += bytes.size(), total);
    if (!writer) {
      bytes = first += bytes;
      if (first.size() < SnapshotStart::kBytes) return {};
      const auto start = SnapshotStart::parse(first);
      if (!start)
        throw Failure(Exit::kBadFeature, endpoint + " is not a member of Conclave; for etcd, use \"snapshot save\"");
      if (start->cluster_id != cluster_id || std::cmp_less(start->revision, current))
        return conclave::fail(conclave::Code::kUnavailable, "the snapshot is outdated or from another cluster");
      name.revision = start->revision;
      writer.emplace(store, name, total, options);
    }
    writer->write(bytes);
    return {};
  };
  member.snapshot(take, {.call = call}).or_throw();  // verifies the member's SHA-256
  if (!writer) throw Failure(Exit::kError, endpoint + " sent an empty snapshot");
  return writer->commit();
}

}  // namespace

Sources find_sources(Context& context) {
  const std::vector<std::string>& endpoints = context.options().endpoints;
  const auto statuses = query_statuses(context, endpoints);
  if (std::ranges::none_of(statuses, [](const auto& status) { return status.has_value(); }))
    throw conclave::Exception(statuses.front().error());
  Sources sources;
  std::vector<std::string> problems;
  for (std::size_t i = 0; i < endpoints.size(); ++i) {
    const auto& status = statuses[i];
    if (const std::string problem = status ? health_problem(*status) : status.error().message; !problem.empty()) {
      problems.push_back(endpoints[i] + ": " + problem);
      continue;
    }
    if (!sources.endpoints.empty() && sources.cluster_id != status->header.cluster_id)
      throw Failure(Exit::kError, sources.endpoints[0] + " and " + endpoints[i] + " belong to different clusters");
    sources.cluster_id = status->header.cluster_id;
    sources.endpoints.insert(status->is_leader() ? sources.endpoints.end() : sources.endpoints.begin(), endpoints[i]);
  }
  if (sources.endpoints.empty())
    throw Failure(Exit::kBadConnection, "no member is healthy (" + join(problems, "; ") +
                                            "); \"snapshot save --allow-stale\" can still save one member's state");
  return sources;
}

StoredBackup save(Context& context, const Sources& sources, Store& store, const SaveOptions& options) {
  for (std::size_t attempt = 1;; ++attempt) {
    const std::string& endpoint = sources.endpoints[(attempt - 1) % sources.endpoints.size()];
    try {
      return save_from(context, endpoint, sources.cluster_id, store, options);
    } catch (const conclave::Exception& failure) {
      const conclave::Error& error = failure.error();
      if (error.code == conclave::Code::kPermissionDenied)
        throw Failure(Exit::kError, error.message + "; a backup needs the role root");
      const bool last = attempt >= std::max(kSourceAttemptsMin, sources.endpoints.size());
      if (last || context.stop().stop_requested() || error.detail.cause == conclave::ErrorCause::kLoginRequired) throw;
      warn("the snapshot of " + endpoint + " failed; starting again: " + error.message);
    }
  }
}

}  // namespace ctl::backup
