// The durability of the files of --auto-tls. This program is linked with --wrap=fsync.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>

#include "tls/tls_context.h"

namespace {
thread_local std::vector<std::string> synced_paths;
}

int real_fsync(int descriptor) asm("__real_fsync");
int recording_fsync(int descriptor) asm("__wrap_fsync");
int recording_fsync(int descriptor) {
  synced_paths.push_back(std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(descriptor)));
  return real_fsync(descriptor);
}

namespace http {
namespace {

class SelfSignedFiles : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NE(::mkdtemp(root.data()), nullptr);
    root = std::filesystem::canonical(root);
    synced_paths.clear();
  }
  void TearDown() override { std::filesystem::remove_all(root); }

  std::string root = testing::TempDir() + "conclave-auto-tls-XXXXXX";
};

TEST_F(SelfSignedFiles, AreSyncedWithEveryNewDirectory) {
  const std::string tls = root + "/data/tls";
  ASSERT_TRUE(self_signed(tls, {"localhost"}, 1));
  EXPECT_THAT(synced_paths,
              testing::ElementsAre(root, root + "/data", tls + "/key.pem.tmp", tls, tls + "/cert.pem.tmp", tls));
}

TEST_F(SelfSignedFiles, AreReplacedWhenEmpty) {
  const auto made = self_signed(root, {"localhost"}, 1);
  ASSERT_TRUE(made);
  for (const std::string& path : {made->key_file, made->cert_file}) {
    std::filesystem::resize_file(path, 0);
    ASSERT_TRUE(self_signed(root, {"localhost"}, 1));
    EXPECT_GT(std::filesystem::file_size(path), 0u);
  }
}

}  // namespace
}  // namespace http
