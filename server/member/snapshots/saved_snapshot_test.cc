#include "member/snapshots/saved_snapshot.h"

#include <gmock/gmock.h>

#include "base/memory_disk.h"
#include "member/snapshots/sha256.h"
#include "snapshot/reader.h"
#include "snapshot/writer.h"

namespace member {
namespace {

using testing::HasSubstr;

class SavedSnapshot : public testing::Test {
 protected:
  void SetUp() override { make(""); }
  void make(std::string_view value) {
    auto writer = *snapshot::Writer::create(disk_, "alone", {.cluster_id = 1, .index = 9, .term = 2, .revision = 6});
    writer->add(snapshot::Lease{.id = 3, .ttl = 60, .remaining = 0});
    ASSERT_TRUE(writer->flush());
    writer->add(snapshot::Row{.id = 2, .create_revision = 2, .version = 1, .key = "a"});
    writer->add(snapshot::Row{.id = 3, .create_revision = 2, .version = 2, .key = "a", .value = value});
    writer->add(snapshot::Row{.id = 4, .create_revision = 4, .version = 1, .key = "b"});
    writer->add(snapshot::Row{.id = 5, .create_revision = 5, .version = 1, .key = "gone"});
    writer->add(snapshot::Row{.id = 6, .key = "gone"});
    ASSERT_TRUE(writer->flush());
    ASSERT_TRUE(writer->finish());
    alone_ = *disk_.content("alone");
    saved_ = alone_;
    saved_.resize((saved_.size() + 511) / 512 * 512);
    Sha256 hash;
    hash.add(saved_);
    saved_ += hash.sum();
    disk_.put("saved", as_bytes(saved_));
  }
  std::string fault(const Bytes& content) {
    disk_.put("file", as_bytes(content));
    const auto status = read_saved_status(disk_, "file");
    return status ? "none" : status.error().message;
  }

  MemoryDisk disk_;
  Bytes alone_;
  Bytes saved_;
};

TEST_F(SavedSnapshot, TellsWhatIsThereAtItsRevision) {
  for (const char* path : {"saved", "alone"}) {
    const auto status = read_saved_status(disk_, path);
    ASSERT_TRUE(status) << status.error().message;
    EXPECT_EQ(status->revision, 6);
    EXPECT_EQ(status->keys, 2u) << "each once, and none that was deleted";
    EXPECT_EQ(status->bytes, alone_.size());
    EXPECT_EQ(status->hash, (*snapshot::Reader::open(disk_, "alone"))->crc());
  }
}

TEST_F(SavedSnapshot, NoticesDamage) {
  Bytes damaged = saved_;
  damaged[100] ^= 1;
  EXPECT_EQ(fault(damaged), "file: SHA-256 mismatch: the file is corrupt");
  damaged = alone_;
  damaged[100] ^= 1;
  EXPECT_THAT(fault(damaged), HasSubstr("does not match its checksum"));
  EXPECT_THAT(fault(alone_.substr(0, alone_.size() - 1)), HasSubstr("is truncated"));
  EXPECT_THAT(fault(saved_.substr(0, saved_.size() - 1)), HasSubstr("no SHA-256 trailer"));
  EXPECT_THAT(fault(""), HasSubstr("no Conclave snapshot trailer"));
  EXPECT_EQ(read_saved_status(disk_, "missing").error().code, Code::kNotFound);
}

TEST_F(SavedSnapshot, NeedsItsHashUnlessToldOtherwise) {
  EXPECT_EQ(*check_saved(disk_, "saved", SavedHash::kNeeded), alone_.size());
  EXPECT_EQ(*check_saved(disk_, "alone", SavedHash::kIgnored), alone_.size());
  EXPECT_THAT(check_saved(disk_, "alone", SavedHash::kNeeded).error().message, HasSubstr("--skip-hash-check"));
}

TEST_F(SavedSnapshot, OneOfAnyLengthMayStandAlone) {
  for (size_t bytes = 0; bytes < 512; ++bytes) {
    make(std::string(bytes, 'x'));
    EXPECT_EQ(*check_saved(disk_, "alone", SavedHash::kIgnored), alone_.size());
    EXPECT_EQ(*check_saved(disk_, "alone", SavedHash::kIfThere), alone_.size());
    EXPECT_EQ(*check_saved(disk_, "saved", SavedHash::kNeeded), alone_.size());
  }
}

}  // namespace
}  // namespace member
