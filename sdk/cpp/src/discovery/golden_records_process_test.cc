// tests/golden/services-1 is what this version writes. tests/ctl/released_discovery.py gives it to earlier releases.
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "conclave/conclave.h"
#include "conclave/service_record.h"
#include "support/test_files.h"
#include "support/test_paths.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::golden_records_test {
namespace {

using namespace std::chrono_literals;

TEST(GoldenRecords, AreReadAndWrittenUnchanged) {
  testing::TestServer server;
  const Client client = server.client();
  std::ifstream records(testing::source_path("tests/golden/services-1/records.txt"));
  for (std::string key, value; std::getline(records, key, ' ') && std::getline(records, value);) {
    EXPECT_EQ(encode_service_record(decode_service_record(key, value).or_throw()).or_throw(), value);
    (void)client.put(key, value).or_throw();
  }
  const std::string unknown =
      testing::text_of_file(testing::source_path("tests/golden/services-1-optional/unknown.json"));
  EXPECT_EQ(encode_service_record(decode_service_record("/services/pay/u", unknown).or_throw()).or_throw() + '\n',
            unknown);
  const testing::TemporaryDirectory directory;
  const std::string cache = directory("cache");
  DiscoveryOptions options{.service = "pay", .cache_file = cache, .filter = {.tags = {"bLUE"}}};
  const auto writer = Discovery::open(client, options).or_throw();
  ASSERT_TRUE(testing::eventually([&] { return std::filesystem::exists(cache); }));
  ASSERT_EQ(testing::text_of_file(cache),
            testing::text_of_file(testing::source_path("tests/golden/services-1/cache.json")));

  server.kill();
  const auto reader = Discovery::open(client, options).or_throw();
  reader.wait_ready({.timeout = 10ms}).or_throw();
  EXPECT_EQ(reader.snapshot()->instances.size(), 1U);
  options.prefix = "/other/";  // must not use the file
  EXPECT_FALSE(Discovery::open(client, options).or_throw().wait_ready({.timeout = 10ms}));
}

}  // namespace
}  // namespace conclave::golden_records_test
