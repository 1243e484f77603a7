#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "config/flag.h"
#include "config/test_parse.h"

namespace config::test {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::StartsWith;

class ConfigFile : public testing::Test {
 protected:
  ~ConfigFile() override { std::filesystem::remove(path); }

  // Returns the flag that names the file.
  std::string with(const std::string& content) const {
    std::ofstream(path, std::ios::binary) << content;
    return "--config-file=" + path;
  }

  const std::string path = testing::TempDir() + "conclave-config-" + std::to_string(getpid()) + ".yml";
};

TEST_F(ConfigFile, ReadsEtcdsKeysAndConclavesOwn) {
  const Options read = options({with(R"(
name: 'm1'
data-dir:
wal-dir: ~
quota-backend-bytes: 8.589934592e+09
snapshot-count: 50_000
listen-client-urls: >
  https://127.0.0.1:1,
  https://127.0.0.1:2
advertise-client-urls: [https://a:1]
listen-peer-urls: https://127.0.0.1:3
discovery-fallback: proxy
proxy: 'off'
proxy-dial-timeout: 1000
strict-reconfig-check: No
client-transport-security: &tls
  cert-file: c
  key-file: k
  client-cert-auth: yes
  trusted-ca-file: ca
  allowed-hostname: [h1, h2]
peer-transport-security:
  cert-file: pc
  <<: *tls
  skip-client-san-verification: true
socket-options: {reuse-port: true}
cipher-suites: [
  A,
  B
]
log-outputs:
  - stdout
Log-Level: WARN
auto-compaction-retention: 2
grpc-keepalive-interval: 30000000000
experimental-watch-progress-notify-interval: 5s
cache-bytes: 2097152
backup-dir: /backups
)")});
  EXPECT_EQ(read.data_dir, "m1.etcd");
  EXPECT_EQ(read.wal_dir, "");
  EXPECT_EQ(read.quota_backend_bytes, int64_t{8} << 30);
  EXPECT_EQ(read.snapshot_count, 50'000U);
  EXPECT_EQ(join(read.listen_client_urls), "https://127.0.0.1:1,https://127.0.0.1:2");
  EXPECT_FALSE(read.strict_reconfig_check);
  EXPECT_EQ(read.cert_file + read.key_file + read.trusted_ca_file, "ckca");
  EXPECT_EQ(read.peer_cert_file + read.peer_key_file + read.peer_trusted_ca_file, "pckca");
  EXPECT_TRUE(read.client_cert_auth && read.peer_client_cert_auth && read.peer_skip_client_san_verification);
  EXPECT_THAT(read.client_cert_allowed_hostnames, ElementsAre("h1", "h2"));
  EXPECT_THAT(read.peer_cert_allowed_hostnames, ElementsAre("h1", "h2"));
  EXPECT_TRUE(read.socket_reuse_port);
  EXPECT_THAT(read.cipher_suites, ElementsAre("A", "B"));
  EXPECT_EQ(read.log.outputs, "stdout");
  EXPECT_EQ(read.log.level, LogLevel::kWarn);
  EXPECT_EQ(read.auto_compaction.period, 2h);
  EXPECT_EQ(read.grpc_keepalive_interval, 30s);
  EXPECT_EQ(read.watch_progress_notify_interval, 5s);
  EXPECT_EQ(read.cache_bytes, 2U << 20);
  EXPECT_EQ(read.backup_dir, "/backups");
}

TEST_F(ConfigFile, EveryFlagIsAKey) {
  std::string content;
  for (const auto* table : {&supported_flags(), &flags_of_others()}) {
    for (const Flag& flag : *table) content += std::string(flag.name) + ":\n";
  }
  EXPECT_EQ(options({with(content)}).name, "default");
}

TEST_F(ConfigFile, AcceptsEmptyFilesWindowsTextAndJson) {
  for (const char* empty : {"", "# nothing\n", "---\n"}) {
    EXPECT_THAT(parse({with(empty)}).value().warnings, ElementsAre(path + " has no settings; all defaults apply"));
  }
  EXPECT_EQ(options({with("peer-transport-security:\n")}).name, "default");
  EXPECT_EQ(options({with("\xef\xbb\xbfname: a \r\nwal-dir: w\r\n")}).data_dir, "a.etcd");
  EXPECT_EQ(options({with("{\n\t\"name\":\"b\"\n}")}).name, "b");
}

TEST_F(ConfigFile, ReadsValuesExactly) {
  EXPECT_EQ(options({with("data-dir: \"C:\\\\logs\\\\\\\n  orders\"\n")}).data_dir, R"(C:\logs\orders)");
  EXPECT_EQ(options({with("name: a\n\t\n\t# c\u2028wal-dir: v\nwal-dir: w")}).wal_dir, "w");
  EXPECT_EQ(options({with("wal-dir: [::1]")}).wal_dir, "::1");
}

TEST_F(ConfigFile, IgnoresOnlyVariablesThatProtectNothing) {
  const std::string file = with("name: file");
  const std::string advice = " has no effect beside --config-file; move the setting into " + path;
  EXPECT_EQ(refusal({file, "--require-auth"}), "--require-auth" + advice);
  EXPECT_EQ(refusal({"--data-dir=/d", file}), "--data-dir" + advice);
  EXPECT_EQ(refusal({file}, {"ETCD_CLIENT_CERT_AUTH=true"}), "ETCD_CLIENT_CERT_AUTH" + advice);
  const Parsed parsed = parse({file}, {"ETCD_DATA_DIR=/d"}).value();
  EXPECT_EQ(parsed.options.data_dir, "file.etcd");
  EXPECT_THAT(parsed.warnings, ElementsAre("ETCD_DATA_DIR" + advice));
  EXPECT_EQ(options({}, {"ETCD_CONFIG_FILE=" + path}).name, "file");
  EXPECT_EQ(options({"--config-file=", "--name=flag"}, {"ETCD_CONFIG_FILE=" + path}).name, "flag");
}

TEST_F(ConfigFile, WarnsAboutLikelyMistakes) {
  EXPECT_THAT(parse({with("max-wals: 5\ngrpc-keepalive-timeout: 20\nlisten-client-urls: http://0.0.0.0:1")})->warnings,
              ElementsAre(StartsWith(path + ":1: max-wals has no effect"),
                          path + ":2: grpc-keepalive-timeout: 20 means nanoseconds; add a unit, as in 20s",
                          HasSubstr("but not advertise-client-urls")));
}

TEST_F(ConfigFile, OptionsOfAFeatureThatIsOffOnlyWarn) {
  for (const char* setting :
       {R"(log-rotation-config-json: '{"maxsize":5}')", "experimental-distributed-tracing-address: a:1",
        "discovery-srv-name: a", "discovery-config: {dial-timeout: 5}", "proxy-dial-timeout: 1", "debug: true",
        "experimental-snapshot-catch-up-entries: 9", "logger: capnslog", "log-output: stdout",
        "log-package-levels: a=DEBUG"}) {
    EXPECT_THAT(parse({with(setting)}).value().warnings, ElementsAre(HasSubstr("has no effect"))) << setting;
  }
  EXPECT_THAT(refusal({with("enable-log-rotation: true")}), HasSubstr("not supported"));
}

TEST_F(ConfigFile, HonoursTheTlsKeysOfOlderSampleFiles) {
  const std::string peer = "peer-transport-security:\n  ";
  EXPECT_FALSE(
      options({with(peer + "ca-file:\n  peer-client-cert-auth: false\nlog-output: default")}).peer_client_cert_auth);
  const std::string secure =
      "listen-peer-urls: https://[::1]:1\npeer-cert-file: a\npeer-key-file: b\n"
      "listen-client-urls: https://[::1]:2\nauto-tls: true\n" +
      peer + "ca-file: p\n  ";
  const Parsed old =
      parse({with(secure + "peer-client-cert-auth: true\nclient-transport-security: {ca-file: c}")}).value();
  EXPECT_TRUE(old.options.peer_client_cert_auth);
  EXPECT_EQ(old.options.peer_trusted_ca_file + old.options.trusted_ca_file, "pc");
  EXPECT_THAT(old.warnings, testing::Contains(HasSubstr("is applied as")).Times(3));
  EXPECT_TRUE(parse({with(secure + "client-cert-auth: true\n  peer-client-cert-auth: false")})
                  .value()
                  .options.peer_client_cert_auth);
  EXPECT_THAT(refusal({with(peer + "client-cert-auth: false\n  peer-client-cert-auth: true")}), HasSubstr("conflicts"));
  EXPECT_THAT(refusal({with(peer + "ca-file: a\n  trusted-ca-file: b")}), HasSubstr("conflicts"));
}

TEST_F(ConfigFile, ErrorsNameTheFileAndTheLine) {
  const std::pair<std::string, std::string> cases[] = {
      {"name: a\n\nnmae: b", ":3: unknown key \"nmae\""},
      {"peer-transport-security:\n  cert: a", ":2: unknown key \"peer-transport-security.cert\""},
      {"client-transport-security:\n  name: a", ":2: unknown key"},
      {"client-transport-security: on", ":1: client-transport-security must be a block"},
      {"client-transport-security:\n  allowed-cn: [a]", ":2: \"client-transport-security.allowed-cn\" is not supp"},
      {"heartbeat-interval: 1.000", ":1: heartbeat-interval: illegal value \"1.000\""},
      {"discovery-srv: example.com", ":1: discovery-srv: \"example.com\" is not supported"},
      {"discovery-config:\n  token: t", ":2: \"discovery-config.token\" is not supported: cluster discovery"},
      {"proxy: on", ":1: proxy: \"on\" is not supported"},
      {"config-file: other", ":1: config-file: a configuration file cannot include another"},
      {"name: a\nNAME: b", ":2: duplicate key \"name\""},
      {"auto-tls: true\nclient-transport-security:\n  auto-tls: false", ":3: client-transport-security.auto-tls conf"},
      {"name: a\n---\nname: b", ":3: the file has more than one YAML document"},
      {"name:a", ":1: expected \"key: value\""},
      {"name: a\ncors: ]\nwal-dir: b", ":2: invalid YAML"},
      {"name: a\ncors: \x1b", ":2: invalid YAML: control characters"},
      {"cors: *a", ":1: undefined alias"},
      {"cors: [[[[[[a]]]]]]", ":1: the settings are nested too deeply"},
      {std::string("\xff\xfen\0", 4), ": the configuration file is not UTF-8"},
      {std::string(300'000, '#'), ": the configuration file is larger"},
  };
  for (const auto& [content, message] : cases) EXPECT_THAT(refusal({with(content)}), StartsWith(path + message));
  EXPECT_THAT(refusal({with("name:\u00a0x")}), HasSubstr("no-break space"));
  EXPECT_THAT(refusal({"--config-file=" + path + ".missing"}), HasSubstr("No such file"));
  EXPECT_THAT(refusal({"--config-file=" + testing::TempDir()}), HasSubstr("Is a directory"));
}

TEST_F(ConfigFile, AliasesCannotExpandWithoutLimit) {
  std::string content = "k: &a [x, x]\n";
  for (int i = 0; i < 40; ++i) content += "k" + std::to_string(i) + ": &a [*a, *a]\n";
  EXPECT_THAT(refusal({with(content)}), HasSubstr("expands to more than"));
}

}  // namespace
}  // namespace config::test
