#include "base/rotating_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include <csignal>
#include <filesystem>
#include <fstream>
#include <iterator>

namespace {

class RotatingFileTest : public testing::Test {
 protected:
  void SetUp() override {
    std::string pattern = std::filesystem::temp_directory_path() / "rotating_file_test.XXXXXX";
    ASSERT_NE(mkdtemp(pattern.data()), nullptr);
    directory_ = pattern;
  }
  void TearDown() override { std::filesystem::remove_all(directory_); }

  std::string path(const std::string& name) const { return directory_ + "/" + name; }
  std::string content(const std::string& name) const {
    std::ifstream in(path(name));
    return {std::istreambuf_iterator<char>(in), {}};
  }
  unsigned mode(const std::string& name) const {
    return static_cast<unsigned>(std::filesystem::status(path(name)).permissions());
  }

 private:
  std::string directory_;
};

TEST_F(RotatingFileTest, StartsANewFileAfterAnExternalRotation) {
  const auto file = RotatingFile::open(path("a.log"), 100, 2).value();
  ASSERT_TRUE(file->write("one") && file->flush());
  std::filesystem::rename(path("a.log"), path("moved"));
  ASSERT_TRUE(file->write("two") && file->flush());
  EXPECT_EQ(content("moved"), "one\n");
  EXPECT_EQ(content("a.log"), "two\n");
  std::filesystem::remove(path("a.log"));
  ASSERT_TRUE(file->write("three") && file->flush());
  EXPECT_EQ(content("a.log"), "three\n");
}

TEST_F(RotatingFileTest, KeepsTheNewestLinesInPrivateFiles) {
  const auto file = RotatingFile::open(path("a.log"), 8, 2).value();
  for (const char* line : {"one", "two", "{}%", "iv", "a long line", "six"}) ASSERT_TRUE(file->write(line));
  ASSERT_TRUE(file->flush());
  EXPECT_EQ(content("a.log"), "six\n");
  EXPECT_EQ(content("a.1.log"), "a long line\n");
  EXPECT_EQ(content("a.2.log"), "{}%\niv\n");
  EXPECT_FALSE(std::filesystem::exists(path("a.3.log")));
  for (const char* name : {"a.log", "a.1.log", "a.2.log"}) EXPECT_EQ(mode(name), 0600U) << name;
}

TEST_F(RotatingFileTest, AppendsToAnExistingFileOnANewLine) {
  std::ofstream(path("a.log")) << "cut sho";
  ASSERT_TRUE(RotatingFile::open(path("a.log"), 100, 1).value()->write("next"));
  EXPECT_EQ(content("a.log"), "cut sho\nnext\n");
  EXPECT_EQ(mode("a.log"), 0600U);
}

TEST_F(RotatingFileTest, RotatesTheTargetOfASymbolicLink) {
  std::filesystem::create_symlink(path("a.log"), path("link"));
  const auto file = RotatingFile::open(path("link"), 4, 1).value();
  ASSERT_TRUE(file->write("one") && file->write("two") && file->flush());
  EXPECT_EQ(content("a.1.log"), "one\n");
  EXPECT_EQ(content("link"), "two\n");
}

TEST_F(RotatingFileTest, ReportsAFailedWriteAndRecovers) {
  const auto file = RotatingFile::open(path("a.log"), 100, 1).value();
  rlimit unlimited = {};
  ASSERT_EQ(getrlimit(RLIMIT_FSIZE, &unlimited), 0);
  const rlimit limited = {.rlim_cur = 6, .rlim_max = unlimited.rlim_max};
  const auto handler = std::signal(SIGXFSZ, SIG_IGN);
  ASSERT_EQ(setrlimit(RLIMIT_FSIZE, &limited), 0);
  const bool buffered = file->write("one") && file->write("too much");
  const Status flushed = file->flush();
  const Status still_full = file->write("lost");
  ASSERT_EQ(setrlimit(RLIMIT_FSIZE, &unlimited), 0);
  ASSERT_NE(std::signal(SIGXFSZ, handler), SIG_ERR);

  EXPECT_TRUE(buffered);
  ASSERT_FALSE(flushed);
  EXPECT_THAT(flushed.error().message, testing::HasSubstr("File too large"));
  EXPECT_FALSE(still_full);
  ASSERT_TRUE(file->write("again") && file->flush());
  EXPECT_EQ(content("a.log"), "one\nto\nagain\n");
}

TEST_F(RotatingFileTest, AFailedRotationKeepsTheLines) {
  std::filesystem::create_directories(path("a.1.log/occupied"));
  const auto file = RotatingFile::open(path("a.log"), 4, 1).value();
  ASSERT_TRUE(file->write("one"));
  EXPECT_FALSE(file->write("two"));
  EXPECT_EQ(content("a.log"), "one\n");
  std::filesystem::remove_all(path("a.1.log"));
  ASSERT_TRUE(file->write("3") && file->flush());
  EXPECT_EQ(content("a.1.log"), "one\n");
  EXPECT_EQ(content("a.log"), "3\n");
}

TEST_F(RotatingFileTest, RefusesWhatItCannotRotate) {
  ASSERT_EQ(mkfifo(path("pipe").c_str(), 0600), 0);
  const auto refusal = [&](const std::string& name, uint64_t max_bytes, uint32_t max_files) {
    const auto file = RotatingFile::open(path(name), max_bytes, max_files);
    return file ? "opened" : file.error().message;
  };
  EXPECT_THAT(refusal("pipe", 1, 1), testing::HasSubstr("not a regular file"));
  EXPECT_THAT(refusal("missing/a.log", 1, 1), testing::HasSubstr("missing/a.log: No such file"));
  EXPECT_THAT(refusal("a.log", 0, 1), testing::HasSubstr("size limit"));
  EXPECT_THAT(refusal("a.log", 1, 0), testing::HasSubstr("number of rotated files"));
}

}  // namespace
