#include "config/test_parse.h"

namespace config::test {
namespace {

using namespace std::chrono_literals;

TEST(OperationsFlags, BackupScheduleNeedsADirectory) {
  const Options defaults = options({"--backup-dir=/b"});
  EXPECT_EQ(defaults.backup_dir, "/b");
  EXPECT_EQ(defaults.backup_interval, 1h);
  EXPECT_EQ(defaults.backup_keep, 24U);
  const Options given = options({"--backup-interval=90s", "--backup-keep=1"}, {"CONCLAVE_BACKUP_DIR=/b"});
  EXPECT_EQ(given.backup_interval, 90s);
  EXPECT_EQ(given.backup_keep, 1U);
  EXPECT_EQ(refusal({"--backup-interval=1h"}), "--backup-interval requires --backup-dir");
  EXPECT_EQ(refusal({"--backup-keep=24", "--backup-dir="}), "--backup-keep requires --backup-dir");
  for (const char* wrong : {"--backup-keep=0", "--backup-interval=0", "--backup-interval=-1h", "--backup-interval=5"}) {
    EXPECT_THAT(refusal({"--backup-dir=/b", wrong}), testing::HasSubstr("illegal value"));
  }
}

TEST(OperationsFlags, CorruptionChecksDistinguishAbsentFromFalse) {
  const Options absent = options({"--compact-hash-check-time=0"});
  EXPECT_EQ(absent.initial_corrupt_check, std::nullopt);
  EXPECT_EQ(absent.corrupt_check_time, std::nullopt);
  EXPECT_EQ(absent.compact_hash_check_enabled, std::nullopt);
  EXPECT_EQ(absent.compact_hash_check_time, std::nullopt);
  const Options given = options({"--experimental-initial-corrupt-check=false", "--corrupt-check-time=-1s",
                                 "--compact-hash-check-enabled", "--experimental-compact-hash-check-time=2m"});
  EXPECT_EQ(given.initial_corrupt_check, false);
  EXPECT_EQ(given.corrupt_check_time, 0s);
  EXPECT_EQ(given.compact_hash_check_enabled, true);
  EXPECT_EQ(given.compact_hash_check_time, 2min);
  const Options gates = options({"--feature-gates=InitialCorruptCheck=true,CompactHashCheck=false"});
  EXPECT_EQ(gates.initial_corrupt_check, true);
  EXPECT_EQ(gates.compact_hash_check_enabled, false);
}

TEST(OperationsFlags, MonitoringAndConnections) {
  const Options given =
      options({"--metrics=extensive", "--experimental-warning-apply-duration=1s", "--warning-unary-request-duration=0",
               "--grpc-keepalive-min-time=3s", "--grpc-keepalive-interval=4s", "--grpc-keepalive-timeout=0",
               "--socket-reuse-port", "--socket-reuse-address", "--max-learners=3"});
  EXPECT_TRUE(given.extensive_metrics);
  EXPECT_EQ(given.warning_apply_duration, 1s);
  EXPECT_EQ(given.warning_unary_request_duration, 300ms);
  EXPECT_EQ(given.grpc_keepalive_min_time, 3s);
  EXPECT_EQ(given.grpc_keepalive_interval, 4s);
  EXPECT_EQ(given.grpc_keepalive_timeout, 0s);
  EXPECT_TRUE(given.socket_reuse_port);
  EXPECT_EQ(given.max_learners, 3U);
  EXPECT_THAT(refusal({"--metrics=all"}), testing::HasSubstr("legal: basic or extensive"));
}

}  // namespace
}  // namespace config::test
