#include "ctl/backup/directory_store.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <fstream>

#include "ctl/backup/origin.h"
#include "ctl/output/atomic_file.h"
#include "ctl/output/failure.h"

namespace ctl::backup {
namespace {

namespace fs = std::filesystem;

void create_durable_directory(const fs::path& path) {
  if (::access(path.c_str(), F_OK) == 0) return;
  create_durable_directory(path.parent_path());
  if (::mkdir(path.c_str(), 0777) != 0 && errno != EEXIST) throw io_failure("cannot create " + path.string());
  sync_parent_directory(path);
}

std::vector<std::string> entries_of(const fs::path& directory) {
  std::vector<std::string> names;
  std::error_code error;
  for (fs::directory_iterator entry(directory, error); !error && entry != fs::end(entry); entry.increment(error))
    names.push_back(entry->path().filename());
  const bool absent = error == std::errc::no_such_file_or_directory || error == std::errc::not_a_directory;
  if (error && !absent) throw Failure(Exit::kIo, "cannot list " + directory.string() + ": " + error.message());
  return names;
}

class FileUpload final : public Upload {
 public:
  explicit FileUpload(const fs::path& path) : file_(path) {}
  void write(std::string_view bytes) override { file_.write(bytes); }
  void commit() override { file_.commit(AtomicFile::Existing::kRefuse); }

 private:
  AtomicFile file_;
};

class DirectoryStore final : public Store {
 public:
  explicit DirectoryStore(const std::string& path) : root_(fs::absolute(path)) {}

  std::vector<StoredBackup> list(const std::string& cluster) override {
    Listing listing;
    for (const std::string& directory : cluster.empty() ? entries_of(root_) : std::vector{cluster}) {
      if (!is_cluster_id(directory)) continue;
      for (const std::string& file : entries_of(root_ / directory)) {
        const std::string name = directory + "/" + file;
        listing.add(name, [&] { return size(name); });
      }
    }
    return listing.finish();
  }

  std::optional<std::uint64_t> size(const std::string& name) override {
    const std::string path = root_ / name;
    struct stat status {};
    if (::stat(path.c_str(), &status) != 0 && errno != ENOENT) throw io_failure("cannot read " + path);
    if (!S_ISREG(status.st_mode)) return std::nullopt;
    return status.st_size;
  }

  std::unique_ptr<Upload> create(const std::string& name, std::uint64_t) override {
    create_durable_directory((root_ / name).parent_path());
    return std::make_unique<FileUpload>(root_ / name);
  }

  void read(const std::string& name, const Sink& sink) override {
    const std::string path = root_ / name;
    std::ifstream file(path, std::ios::binary);
    std::string buffer(64U << 10U, '\0');
    while (file.read(buffer.data(), std::ssize(buffer)).gcount() > 0)
      sink({buffer.data(), static_cast<std::size_t>(file.gcount())});
    if (!file.eof()) throw io_failure("cannot read " + path);
  }

  void remove(const std::string& name) override {
    const std::string path = root_ / name;
    if (::unlink(path.c_str()) != 0 && errno != ENOENT) throw io_failure("cannot delete " + path);
  }

  void discard_abandoned(const std::string& cluster) override {
    for (const std::string& file : entries_of(root_ / cluster)) {
      const std::size_t suffix = file.find(".part-");
      if (suffix == std::string::npos) continue;
      const auto name = Name::parse(cluster + "/" + file.substr(0, suffix));
      if (name && name->time + kAbandonedAfter < current_time()) remove(cluster + "/" + file);
    }
  }

 private:
  const fs::path root_;
};

}  // namespace

std::unique_ptr<Store> open_directory(const std::string& path) { return std::make_unique<DirectoryStore>(path); }

}  // namespace ctl::backup
