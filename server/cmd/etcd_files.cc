#include "cmd/etcd_files.h"

#include <filesystem>
#include <fstream>
#include <optional>

#include "member/snapshots/sha256.h"

namespace {

constexpr uint64_t kEtcdSnapshotBlockBytes = 512;  // the database is whole blocks; any remainder is the trailer

bool path_exists(const std::filesystem::path& path) {
  std::error_code ignored;  // a directory that cannot be read fails later, with its own message
  return std::filesystem::exists(path, ignored);
}

// `directory` is etcd's data directory or the directory "member" in it.
std::optional<std::string> etcd_database_in(const std::filesystem::path& directory) {
  for (const char* name : {"member/snap/db", "snap/db"}) {
    if (path_exists(directory / name)) return (directory / name).string();
  }
  return std::nullopt;
}

// etcd's segments have the same names as Conclave's. Each begins with a length and then a record of type 4 (CRC).
bool is_etcd_log(const std::string& directory) {
  std::error_code error;
  for (std::filesystem::directory_iterator entry(directory, error), end; entry != end; entry.increment(error)) {
    if (entry->path().extension() != ".wal") continue;
    std::string head(11, '\0');
    std::ifstream(entry->path(), std::ios::binary).read(head.data(), std::ssize(head));
    return head.ends_with("\x08\x04\x10");
  }
  return false;
}

}  // namespace

Result<std::unique_ptr<etcd_snapshot::Converter>> open_etcd_snapshot(Disk& disk, const std::string& path,
                                                                     member::SavedHash hash) {
  if (const auto database = etcd_database_in(path)) {
    return fail(Code::kInvalidArgument, path + " is an etcd data directory; its database file is " + *database);
  }
  TRY_ASSIGN(auto file, disk.open(path, OpenMode::kRead));
  TRY_ASSIGN(const bool is_etcds, etcd_snapshot::is_bolt_file(*file));
  if (!is_etcds) return nullptr;
  TRY_ASSIGN(uint64_t size, file->size());
  const bool has_hash = size % kEtcdSnapshotBlockBytes == member::Sha256::kBytes;
  if (has_hash) size -= member::Sha256::kBytes;
  // Before the hash, so that a truncated file is reported as such.
  if (const auto meta = etcd_snapshot::BoltMeta::read(*file, size); !meta) {
    return fail(meta.error().code, path + ": " + meta.error().message);
  }
  if (!has_hash && hash == member::SavedHash::kNeeded) return member::no_sha256_trailer(path);
  const bool verify = has_hash && hash != member::SavedHash::kIgnored;
  if (verify) TRY(member::check_sha256(*file, size, path));
  return etcd_snapshot::Converter::open({.path = path, .file = std::move(file), .size = size, .is_verified = verify});
}

Status refuse_etcd_directory(const config::Options& options, std::vector<std::string>& warnings) {
  const std::filesystem::path data = options.data_dir;
  const std::string migrate =
      "To migrate, take a snapshot with `etcdctl snapshot save FILE`, then run `conclave snapshot restore FILE "
      "--data-dir NEW_DIR`";
  if (is_etcd_log(options.wal_dir)) {
    return fail(Code::kFailedPrecondition, "--wal-dir " + options.wal_dir +
                                               " has etcd's log, which Conclave does not open or change; use another "
                                               "directory. " +
                                               migrate);
  }
  const auto database = etcd_database_in(data);
  if (path_exists(data / "CURRENT")) {
    if (database) warnings.push_back(*database + " is etcd's data, which is not served. " + migrate);
    return {};
  }
  if (database) {
    return fail(Code::kFailedPrecondition,
                options.data_dir + " is an etcd data directory, which Conclave does not open or change. " + migrate +
                    ". If etcd no longer runs, restore " + *database + " with --skip-hash-check");
  }
  return {};
}
