#include "snapshot/bulk_file.h"

#include <cstdint>
#include <optional>
#include <utility>

namespace snapshot {
namespace {

constexpr uint64_t kBulkStepBytes = 1 << 20;
// Linux caches files in units of up to this size, and keeps a unit that an eviction covers only in part.
constexpr uint64_t kCacheUnitBytes = 2 << 20;

struct Extent {
  uint64_t begin = 0;
  uint64_t end = 0;
};

class BulkFile final : public File {
 public:
  explicit BulkFile(std::unique_ptr<File> file) : file_(std::move(file)) {}

  Result<size_t> read(uint64_t offset, std::span<std::byte> into) override {
    TRY_ASSIGN(const size_t got, file_->read(offset, into));
    evict_units_ending_in({offset, offset + got});
    return got;
  }

  // Starts one step and waits for the previous one, so the disk works while the caller produces the next.
  Status write(uint64_t offset, BytesView from) override {
    TRY(file_->write(offset, from));
    dirty_ = {offset == dirty_.end ? dirty_.begin : offset, offset + from.size()};
    if (dirty_.end - dirty_.begin < kBulkStepBytes) return {};
    const Extent step = std::exchange(dirty_, {dirty_.end, dirty_.end});
    TRY(file_->write_out(step.begin, step.end - step.begin, /*wait=*/false));
    const auto previous = std::exchange(in_writeback_, step);
    if (!previous) return {};
    TRY(file_->write_out(previous->begin, previous->end - previous->begin, /*wait=*/true));
    evict_units_ending_in(*previous);
    return {};
  }

  Status sync() override { return file_->sync(); }
  Status truncate(uint64_t size) override { return file_->truncate(size); }
  Status allocate(uint64_t size) override { return file_->allocate(size); }
  Result<uint64_t> size() override { return file_->size(); }

 private:
  void evict_units_ending_in(const Extent& done) {
    const uint64_t begin = done.begin / kCacheUnitBytes * kCacheUnitBytes;
    const uint64_t end = done.end / kCacheUnitBytes * kCacheUnitBytes;
    if (begin < end) file_->evict(begin, end - begin);
  }

  const std::unique_ptr<File> file_;
  Extent dirty_;
  std::optional<Extent> in_writeback_;
};

}  // namespace

Result<std::unique_ptr<File>> open_bulk_file(Disk& disk, const std::string& path, OpenMode mode) {
  TRY_ASSIGN(auto file, disk.open(path, mode));
  return std::make_unique<BulkFile>(std::move(file));
}

}  // namespace snapshot
