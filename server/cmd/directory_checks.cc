#include "cmd/directory_checks.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <vector>

#include "cmd/component_options.h"
#include "member/data/data_folder.h"

namespace {

// The parent and the entries of `data_dir`. A symlink has two parents.
std::vector<std::filesystem::path> adjacent_paths(Disk& disk, const std::string& data_dir) {
  std::error_code ignored;  // an unusable path fails later, with its own message
  const auto path = std::filesystem::absolute(data_dir, ignored);
  std::vector<std::filesystem::path> paths = {
      (path / "..").lexically_normal(), (std::filesystem::weakly_canonical(path, ignored) / "..").lexically_normal()};
  for (const std::string& name : disk.list(data_dir).value_or(std::vector<std::string>())) paths.push_back(path / name);
  return paths;
}

}  // namespace

Status check_directories(Disk& disk, const config::Options& options) {
  for (const std::string& directory : {options.data_dir, options.wal_dir}) {
    if (::faccessat(AT_FDCWD, directory.c_str(), R_OK | W_OK | X_OK, AT_EACCESS) == 0 || errno != EACCES) continue;
    return fail(Code::kFailedPrecondition, directory + ": Permission denied for user ID " +
                                               std::to_string(::geteuid()) +
                                               "; make the server's user the owner of this directory and its files");
  }
  TRY(member::check_data_folder(disk, member_options(options)));
  TRY_ASSIGN(const bool initialized, disk.exists(options.data_dir + "/CURRENT"));
  if (!initialized && options.force_new_cluster && options.initial_cluster.size() > 1) {
    return fail(Code::kFailedPrecondition,
                "--force-new-cluster: " + options.data_dir +
                    " holds no data to continue from; set --data-dir to the surviving member's directory");
  }
  const bool joins = options.existing && options.initial_cluster.size() > 1;  // and gets the data from the cluster
  if (initialized || joins) return {};
  for (const std::filesystem::path& path : adjacent_paths(disk, options.data_dir)) {
    const auto has = [&](const char* name) { return disk.exists(path / name).value_or(false); };
    const bool is_etcds = has("member/snap/db");
    if (!is_etcds && !has("RESTORING") && !(has("CURRENT") && has("store"))) continue;
    return fail(Code::kFailedPrecondition,
                "refusing to bootstrap an empty cluster in " + options.data_dir + ", directly inside or above " +
                    (is_etcds ? "etcd's" : "the") + " data directory " + path.string() + ". To serve that data, " +
                    (is_etcds ? "migrate it with `conclave snapshot restore`" : "set --data-dir to that directory") +
                    "; for a new cluster, choose a separate directory");
  }
  return {};
}

bool is_initialized(const config::Options& options) {
  std::error_code ignored;
  return std::filesystem::exists(options.data_dir + "/CURRENT", ignored);
}
