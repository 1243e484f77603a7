#include "config/parse.h"

#include <set>

#include "config/flag.h"
#include "config/test_parse.h"
#include "config/version.h"

namespace {

using config::AutoCompaction;
using config::Flag;
using config::Options;
using config::Parsed;
using config::test::options;
using config::test::parse;
using config::test::refusal;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using namespace std::chrono_literals;

TEST(Parse, DefaultsAreEtcds) {
  const Options made = options({});
  EXPECT_EQ(made.name, "default");
  EXPECT_EQ(made.data_dir, "default.etcd");
  EXPECT_EQ(made.wal_dir, "");
  EXPECT_EQ(config::join(made.listen_client_urls), "http://localhost:2379");
  EXPECT_EQ(config::join(made.advertise_client_urls), "http://localhost:2379");
  EXPECT_EQ(config::join(made.listen_peer_urls), "http://localhost:2380");
  EXPECT_EQ(config::join(made.initial_advertise_peer_urls), "http://localhost:2380");
  ASSERT_EQ(made.initial_cluster.size(), 1u);
  EXPECT_EQ(made.initial_cluster[0].name, "default");
  EXPECT_EQ(config::join(made.initial_cluster[0].peer_urls), "http://localhost:2380");
  EXPECT_FALSE(made.existing);
  EXPECT_EQ(made.initial_cluster_token, "etcd-cluster");
  EXPECT_FALSE(made.force_new_cluster);
  EXPECT_TRUE(made.strict_reconfig_check);
  EXPECT_EQ(made.heartbeat_interval, 100ms);
  EXPECT_EQ(made.election_timeout, 1000ms);
  EXPECT_EQ(made.snapshot_count, 10'000u);
  EXPECT_EQ(made.quota_backend_bytes, 2147483648);
  EXPECT_EQ(made.max_request_bytes, 1572864u);
  EXPECT_EQ(made.max_txn_ops, 128u);
  EXPECT_EQ(made.auto_compaction, AutoCompaction{});
  EXPECT_EQ(made.watch_progress_notify_interval, 10min);
  EXPECT_EQ(made.cache_bytes, 64u << 20);
  EXPECT_GE(made.io_threads, 1u);
  EXPECT_EQ(made.log.level, LogLevel::kInfo);
  EXPECT_TRUE(made.log.json);
  EXPECT_EQ(made.log.outputs, "stderr");
}

TEST(Parse, TakesEachFormOfAFlag) {
  EXPECT_EQ(options({"--name", "a"}).name, "a");
  EXPECT_EQ(options({"--name=b"}).name, "b");
  EXPECT_EQ(options({"-name=c"}).name, "c");
  EXPECT_EQ(options({"-name", "d"}).name, "d");
  EXPECT_EQ(options({"--name", "-e"}).name, "-e");
  EXPECT_EQ(options({"--name=f=g"}).name, "f=g");
  EXPECT_EQ(options({"--name=a", "--name", "b"}).name, "b") << "the last one wins";
  EXPECT_EQ(options({"--wal-dir="}).wal_dir, "");
  EXPECT_EQ(options({"--quota-backend-bytes", "-1"}).quota_backend_bytes, -1);
  EXPECT_EQ(options({"--experimental-watch-progress-notify-interval=5s"}).watch_progress_notify_interval, 5s);
}

TEST(Parse, SwitchesTakeNoNextArgument) {
  EXPECT_TRUE(options({"--force-new-cluster"}).force_new_cluster);
  EXPECT_FALSE(options({"--force-new-cluster=0"}).force_new_cluster);
  EXPECT_FALSE(options({"--strict-reconfig-check=false"}).strict_reconfig_check);
  EXPECT_FALSE(options({}, {"ETCD_STRICT_RECONFIG_CHECK=false"}).strict_reconfig_check);
  EXPECT_TRUE(parse({"--pre-vote"}));
  EXPECT_TRUE(parse({"--pre-vote=true"}));
  EXPECT_TRUE(parse({"-pre-vote=F"}));
  EXPECT_THAT(refusal({"--pre-vote", "true"}), HasSubstr("\"true\" is not a valid flag"));
  EXPECT_THAT(refusal({"--pre-vote=yes"}), HasSubstr("--pre-vote: illegal value \"yes\"; legal: true or false"));
}

TEST(Parse, RefusesWhatIsNoFlag) {
  EXPECT_THAT(refusal({"--nonsense"}), HasSubstr("not defined: --nonsense"));
  EXPECT_THAT(refusal({"--experimental-nonsense=1"}), HasSubstr("not defined: --experimental-nonsense"));
  EXPECT_THAT(refusal({"start"}), HasSubstr("\"start\" is not a valid flag"));
  EXPECT_THAT(refusal({"--"}), HasSubstr("\"--\" is not a valid flag"));
  EXPECT_THAT(refusal({""}), HasSubstr("\"\" is not a valid flag"));
  EXPECT_THAT(refusal({"--name"}), HasSubstr("needs an argument: --name"));
}

TEST(Parse, FlagWinsOverOwnVariableWinsOverEtcds) {
  EXPECT_EQ(options({}, {"ETCD_NAME=etcd"}).name, "etcd");
  EXPECT_EQ(parse({}, {"CONCLAVE_NAME=ours", "ETCD_NAME=etcd"}).value().options.name, "ours");
  EXPECT_EQ(parse({"--name=flag"}, {"CONCLAVE_NAME=ours", "ETCD_NAME=etcd"}).value().options.name, "flag");
  EXPECT_EQ(options({}, {"CONCLAVE_NAME=", "ETCD_NAME=etcd"}).name, "etcd") << "empty is not set";
  EXPECT_EQ(options({}, {"ETCD_EXPERIMENTAL_WATCH_PROGRESS_NOTIFY_INTERVAL=2s"}).watch_progress_notify_interval, 2s);
  EXPECT_EQ(options({"--heartbeat-interval=50"}, {"ETCD_HEARTBEAT_INTERVAL=nonsense"}).heartbeat_interval, 50ms)
      << "what does not count is not judged";
}

TEST(Parse, UnknownVariablesWarnAndForeignOnesDoNot) {
  const auto parsed = parse({}, {"ETCD_UNKNOWN=1", "ETCD_VERSION=3.6", "ETCDCTL_API=3", "PATH=/bin",
                                 "CONCLAVE_ENDPOINTS=http://a:1", "odd", "CONCLAVE_TYPO=1", "ETCD_name=lower"});
  ASSERT_TRUE(parsed);
  EXPECT_THAT(parsed->warnings, ElementsAre(HasSubstr("ETCD_UNKNOWN"), HasSubstr("ETCD_VERSION"),
                                            HasSubstr("ETCD_name"), HasSubstr("CONCLAVE_TYPO")));
  EXPECT_TRUE(config::parse(1, std::vector<const char*>{"conclave"}.data(), nullptr)) << "no environment at all";
}

TEST(Parse, ConflictingVariablesWarnAndTheSdksDoNot) {
  const auto parsed = parse(
      {"--listen-client-urls=https://localhost:2379", "--advertise-client-urls=https://localhost:2379"},
      {"CONCLAVE_NAME=ours", "ETCD_NAME=etcd", "CONCLAVE_DATA_DIR=same", "ETCD_DATA_DIR=same",
       "CONCLAVE_CERT_FILE=client.pem", "ETCD_CERT_FILE=server.pem", "ETCD_KEY_FILE=server.key",
       "CONCLAVE_SDK_CERT_FILE=a", "CONCLAVE_SDK_KEY_FILE=b", "CONCLAVE_FOLLOW_MEMBERS=true", "CONCLAVE_SDK_QUIET=1"});
  ASSERT_TRUE(parsed) << parsed.error().message;
  EXPECT_THAT(parsed->warnings,
              ElementsAre("CONCLAVE_NAME overrides ETCD_NAME, which has a different value",
                          "CONCLAVE_CERT_FILE overrides ETCD_CERT_FILE, which has a different value; for SDK programs, "
                          "set CONCLAVE_SDK_CERT_FILE and CONCLAVE_SDK_KEY_FILE instead"));
}

TEST(Parse, AnErrorFromAVariableNamesIt) {
  EXPECT_THAT(refusal({}, {"ETCD_HEARTBEAT_INTERVAL=fast"}),
              HasSubstr("ETCD_HEARTBEAT_INTERVAL: illegal value \"fast\"; legal: whole milliseconds from 1 to 10000"));
}

TEST(Parse, WrongValuesNameFlagValueAndLegalValues) {
  constexpr std::pair<const char*, const char*> kWrong[] = {
      {"name", ""},
      {"data-dir", ""},
      {"listen-client-urls", "localhost:1"},
      {"advertise-client-urls", "http://a:1/x"},
      {"listen-peer-urls", ""},
      {"initial-advertise-peer-urls", "http://a"},
      {"initial-cluster-state", "old"},
      {"heartbeat-interval", "0"},
      {"heartbeat-interval", "1e2"},
      {"election-timeout", "50001"},
      {"election-timeout", "-1"},
      {"snapshot-count", "-1"},
      {"snapshot-count", "many"},
      {"quota-backend-bytes", "2GiB"},
      {"quota-backend-bytes", "9223372036854775808"},
      {"max-request-bytes", "0"},
      {"max-request-bytes", "536870913"},
      {"max-txn-ops", "-1"},
      {"max-txn-ops", "2147483648"},
      {"auto-compaction-mode", "daily"},
      {"watch-progress-notify-interval", "99ms"},
      {"watch-progress-notify-interval", "5"},
      {"log-level", "verbose"},
      {"log-outputs", "default,stdout"},
      {"log-outputs", "stdout,,stderr"},
      {"log-format", "xml"},
      {"feature-gates", "NoSuchGate=true"},
      {"feature-gates", "CompactHashCheck"},
      {"cache-bytes", "1000"},
      {"io-threads", "0"},
      {"io-threads", "65"},
      {"max-wals", "few"},
      {"corrupt-check-time", "5"},
      {"backend-bbolt-freelist-type", "tree"},
  };
  for (const auto& [name, value] : kWrong) {
    const std::string flag = std::string("--") + name;
    const std::string legal = std::string(flag) + ": illegal value \"" + value + "\"; legal: ";
    EXPECT_THAT(refusal({flag + "=" + value}), HasSubstr(legal));
    EXPECT_GT(refusal({flag + "=" + value}).size(), legal.size()) << flag << " names no legal values";
  }
}

TEST(Parse, KeepsEveryValue) {
  const Options made = options({"--name=m1",
                                "--data-dir=/d",
                                "--wal-dir=/w",
                                "--listen-client-urls=http://127.0.0.1:1,http://[::1]:1",
                                "--advertise-client-urls=http://a:1",
                                "--listen-peer-urls=http://0.0.0.0:2",
                                "--initial-advertise-peer-urls=http://a:2",
                                "--initial-cluster=m1=http://a:2",
                                "--initial-cluster-state=new",
                                "--initial-cluster-token=t",
                                "--heartbeat-interval=10",
                                "--election-timeout=50",
                                "--snapshot-count=7",
                                "--quota-backend-bytes=9",
                                "--max-request-bytes=10",
                                "--max-txn-ops=11",
                                "--log-level=fatal",
                                "--log-outputs=stdout,/l",
                                "--log-format=console",
                                "--cache-bytes=1048576",
                                "--io-threads=64"});
  EXPECT_EQ(made.name, "m1");
  EXPECT_EQ(made.data_dir, "/d");
  EXPECT_EQ(made.wal_dir, "/w");
  EXPECT_EQ(config::join(made.listen_client_urls), "http://127.0.0.1:1,http://[::1]:1");
  EXPECT_EQ(config::join(made.advertise_client_urls), "http://a:1");
  EXPECT_EQ(config::join(made.listen_peer_urls), "http://0.0.0.0:2");
  EXPECT_EQ(config::join(made.initial_advertise_peer_urls), "http://a:2");
  EXPECT_EQ(made.initial_cluster_token, "t");
  EXPECT_EQ(made.heartbeat_interval, 10ms);
  EXPECT_EQ(made.election_timeout, 50ms);
  EXPECT_EQ(made.snapshot_count, 7u);
  EXPECT_EQ(made.quota_backend_bytes, 9);
  EXPECT_EQ(made.max_request_bytes, 10u);
  EXPECT_EQ(made.max_txn_ops, 11u);
  EXPECT_EQ(made.log.level, LogLevel::kFatal);
  EXPECT_EQ(made.log.outputs, "stdout,/l");
  EXPECT_FALSE(made.log.json);
  EXPECT_EQ(made.cache_bytes, 1048576u);
  EXPECT_EQ(made.io_threads, 64u);
  EXPECT_EQ(options({"--quota-backend-bytes=0", "--snapshot-count=0"}).quota_backend_bytes, 2147483648);
  EXPECT_EQ(options({"--snapshot-count=0"}).snapshot_count, 10'000u);
}

TEST(Parse, ElectionTimeoutIsAtLeastFiveHeartbeats) {
  EXPECT_THAT(refusal({"--election-timeout=499"}), HasSubstr("at least as 5 times as --heartbeat-interval[100ms]"));
  EXPECT_EQ(options({"--election-timeout=500"}).election_timeout, 500ms);
  EXPECT_THAT(refusal({"--heartbeat-interval=201"}), HasSubstr("--election-timeout[1000ms]"));
}

TEST(Parse, AutoCompactionIsEtcds) {
  const auto made = [](std::vector<std::string> arguments) { return options(std::move(arguments)).auto_compaction; };
  EXPECT_EQ(made({"--auto-compaction-retention=0"}), AutoCompaction{});
  EXPECT_EQ(made({"--auto-compaction-retention=0s"}), AutoCompaction{});
  EXPECT_EQ(made({"--auto-compaction-retention=5"}),
            (AutoCompaction{.mode = AutoCompaction::Mode::kPeriodic, .period = 5h, .revisions = 0}));
  EXPECT_EQ(made({"--auto-compaction-retention=5m"}),
            (AutoCompaction{.mode = AutoCompaction::Mode::kPeriodic, .period = 5min, .revisions = 0}));
  EXPECT_EQ(made({"--auto-compaction-mode=revision", "--auto-compaction-retention=1000"}),
            (AutoCompaction{.mode = AutoCompaction::Mode::kRevision, .period = 0s, .revisions = 1000}));
  EXPECT_EQ(made({"--auto-compaction-mode=revision"}), AutoCompaction{});
  for (const char* wrong : {"-5", "-5m", "soon", "", "99999999"}) {
    EXPECT_THAT(refusal({std::string("--auto-compaction-retention=") + wrong}),
                HasSubstr(std::string("--auto-compaction-retention: illegal value \"") + wrong));
  }
  for (const char* wrong : {"5m", "-5", ""}) {
    EXPECT_THAT(refusal({"--auto-compaction-mode=revision", std::string("--auto-compaction-retention=") + wrong}),
                HasSubstr("a number of revisions"));
  }
}

TEST(Parse, AdvertiseClientUrlsAreRequiredWithListenClientUrls) {
  EXPECT_THAT(refusal({"--listen-client-urls=http://127.0.0.1:1"}), HasSubstr("--advertise-client-urls is required"));
  EXPECT_THAT(refusal({}, {"ETCD_LISTEN_CLIENT_URLS=http://127.0.0.1:1"}),
              HasSubstr("--advertise-client-urls is required"));
  EXPECT_EQ(config::join(options({"--advertise-client-urls=http://a:1"}).listen_client_urls), "http://localhost:2379");
}

TEST(Parse, ListensOnAddressesOnly) {
  const auto listen = [](const char* url) {
    return std::vector<std::string>{std::string("--listen-client-urls=") + url, "--advertise-client-urls=http://a:1"};
  };
  for (const char* good : {"http://localhost:0", "http://127.0.0.1:1", "http://0.0.0.0:1", "http://[::1]:1",
                           "http://[::]:1", "unix:///run/c.sock"}) {
    EXPECT_EQ(config::join(options(listen(good)).listen_client_urls), good);
  }
  for (const char* bad :
       {"http://example.com:1", "http://1.2.3:1", "http://1.2.3.256:1", "http://1.2.3.4.5:1", "http://:1"}) {
    EXPECT_THAT(refusal(listen(bad)), HasSubstr("--listen-client-urls: expected an IP")) << bad;
  }
  EXPECT_THAT(refusal({"--listen-peer-urls=http://example.com:1"}), HasSubstr("--listen-peer-urls"));
  EXPECT_THAT(refusal({"--advertise-client-urls=http://:1"}), HasSubstr("unexpected empty host"));
}

TEST(Parse, TlsOfClients) {
  const auto with = [](std::vector<std::string> more) {
    more.insert(more.begin(), {"--listen-client-urls=https://127.0.0.1:1", "--advertise-client-urls=https://a:1"});
    return more;
  };
  EXPECT_THAT(refusal(with({})), HasSubstr("TLS key/cert (--cert-file, --key-file) must be provided"));
  EXPECT_THAT(refusal(with({"--cert-file=c"})), HasSubstr("KeyFile and CertFile must both be present[key: , cert: c]"));
  EXPECT_THAT(refusal(with({"--auto-tls", "--tls-min-version=TLS1.1"})), HasSubstr("legal: TLS1.2 or TLS1.3"));
  EXPECT_THAT(refusal(with({"--auto-tls", "--tls-min-version=TLS1.3", "--tls-max-version=TLS1.2"})),
              HasSubstr("--tls-min-version is above"));
  EXPECT_TRUE(options(with({"--auto-tls"})).auto_tls);
  const Options all = options(with({"--cert-file=c", "--key-file=k", "--trusted-ca-file=ca", "--client-cert-auth",
                                    "--tls-min-version=TLS1.3", "--self-signed-cert-validity=3"}));
  EXPECT_EQ(all.cert_file + all.key_file + all.trusted_ca_file, "ckca");
  EXPECT_TRUE(all.client_cert_auth);
  EXPECT_EQ(all.tls_min_version, config::TlsVersion::k1_3);
  EXPECT_EQ(all.self_signed_cert_years, 3u);
  const auto plain = parse({"--cert-file=c", "--key-file=k"});
  ASSERT_TRUE(plain);
  EXPECT_THAT(plain->warnings, testing::ElementsAre(HasSubstr("http://localhost:2379 is not encrypted")));
}

TEST(Parse, PeerTls) {
  const std::string listen = "--listen-peer-urls=https://127.0.0.1:1";
  const Options all =
      options({listen, "--peer-cert-file=a", "--peer-key-file=b", "--peer-client-cert-file=c",
               "--peer-client-key-file=d", "--peer-trusted-ca-file=e", "--peer-crl-file=f", "--peer-client-cert-auth",
               "--peer-cert-allowed-cn=x, y", "--experimental-peer-skip-client-san-verification"});
  EXPECT_EQ(all.peer_cert_file + all.peer_key_file + all.peer_client_cert_file + all.peer_client_key_file +
                all.peer_trusted_ca_file + all.peer_crl_file,
            "abcdef");
  EXPECT_THAT(all.peer_cert_allowed_cns, ElementsAre("x", "y"));
  EXPECT_TRUE(all.peer_client_cert_auth);
  EXPECT_TRUE(all.peer_skip_client_san_verification);
  EXPECT_TRUE(options({listen, "--peer-auto-tls"}).peer_auto_tls);

  EXPECT_THAT(refusal({listen}), HasSubstr("KeyFile and CertFile are not presented"));
  EXPECT_THAT(refusal({"--peer-cert-file=a"}), HasSubstr("--peer-key-file"));
  EXPECT_THAT(refusal({"--peer-client-key-file=a"}), HasSubstr("--peer-client-cert-file"));
  EXPECT_THAT(refusal({"--peer-cert-allowed-cn=a", "--peer-cert-allowed-hostname=b"}), HasSubstr("mutually exclusive"));
  EXPECT_THAT(refusal({"--cipher-suites=a", "--tls-min-version=TLS1.3"}), HasSubstr("only TLS1.3 is enabled"));
}

TEST(Parse, TlsFlagsThatProtectNothingWarn) {
  const auto warnings = [](std::vector<std::string> arguments) { return parse(std::move(arguments)).value().warnings; };
  EXPECT_THAT(warnings({"--peer-auto-tls"}), ElementsAre(HasSubstr("http://localhost:2380 is not encrypted")));
  EXPECT_THAT(warnings({"--cors=a.example,http://b.example,*"}), ElementsAre(HasSubstr("write https://a.example")));
}

TEST(Parse, RefusesToRequireCertificatesThatItCannotVerify) {
  using Flags = std::vector<std::string>;
  for (const auto& [port, prefix, flags] :
       {std::tuple<std::string, std::string, Flags>{
            "client", "--", {"--client-cert-auth", "--client-crl-file=a", "--client-cert-allowed-hostname=a"}},
        {"peer", "--peer-", {"--peer-client-cert-auth", "--peer-crl-file=a", "--peer-cert-allowed-cn=a"}}}) {
    const auto with = [&](const std::string& urls, Flags more) {
      more.append_range(Flags{"--listen-" + port + "-urls=" + urls, "--advertise-client-urls=https://a:1",
                              prefix + "cert-file=c", prefix + "key-file=k"});
      return more;
    };
    const std::string ca = prefix + "trusted-ca-file=ca";
    const std::string unencrypted = "--listen-" + port + "-urls has no https URL";
    EXPECT_THAT(refusal(with("http://127.0.0.1:1", {ca})), HasSubstr(unencrypted));
    for (const std::string& flag : flags) {
      EXPECT_THAT(refusal(with("http://127.0.0.1:1", {flag, ca})), HasSubstr(unencrypted));
      EXPECT_THAT(refusal(with("https://127.0.0.1:1", {flag})), HasSubstr(prefix + "trusted-ca-file is not set"));
      EXPECT_TRUE(parse(with("http://127.0.0.1:1,https://127.0.0.1:2", {flag, ca}))) << flag;
    }
  }
  Flags metrics = {"--listen-metrics-urls=https://127.0.0.1:1", "--auto-tls", "--trusted-ca-file=ca"};
  EXPECT_TRUE(parse(metrics));
  metrics.emplace_back("--client-cert-auth");
  EXPECT_THAT(refusal(metrics), HasSubstr("--listen-client-urls has no https URL"));
  EXPECT_THAT(refusal({"--listen-peer-urls=https://127.0.0.1:1", "--peer-auto-tls", "--peer-trusted-ca-file=ca"}),
              HasSubstr("--peer-auto-tls verifies no peer"));
}

TEST(Parse, AuthenticationAndAuditFlags) {
  const Options defaults = options({"--auth-token-ttl=0"});
  EXPECT_EQ(defaults.auth_token, "simple");
  EXPECT_EQ(defaults.auth_token_ttl, 300s);
  EXPECT_EQ(defaults.bcrypt_cost, 10u);
  EXPECT_EQ(defaults.audit_log, "");
  const Options made = options({"--auth-token=jwt,pub-key=a", "--auth-token-ttl=7", "--bcrypt-cost=4", "--audit-log=/a",
                                "--audit-log-max-bytes=4096", "--audit-log-max-files=2"});
  EXPECT_EQ(made.auth_token, "jwt,pub-key=a");
  EXPECT_EQ(made.auth_token_ttl, 7s);
  EXPECT_EQ(made.bcrypt_cost, 4u);
  EXPECT_EQ(made.audit_log, "/a");
  EXPECT_EQ(made.audit_log_max_bytes, 4096u);
  EXPECT_EQ(made.audit_log_max_files, 2u);
  for (const char* wrong : {"--bcrypt-cost=3", "--bcrypt-cost=32", "--auth-token-ttl=-1", "--audit-log-max-bytes=0"}) {
    EXPECT_THAT(refusal({wrong}), HasSubstr("illegal value"));
  }
}

TEST(Parse, AllowListsAreTrimmedAndAStarAllowsEverything) {
  EXPECT_THAT(options({"--cors= https://a , https://b,"}).cors, ElementsAre("https://a", "https://b"));
  EXPECT_THAT(options({"--host-whitelist=a, *"}).host_whitelist, IsEmpty());
  EXPECT_THAT(options({"--cors="}).cors, IsEmpty());
  EXPECT_THAT(refusal({"--host-whitelist= ,"}), HasSubstr("illegal value"));
}

TEST(Parse, FlagsWithoutEffectWarnOnceAndByName) {
  for (const Flag& flag : config::flags_of_others()) {
    if (flag.standing != Flag::Standing::kNoEffect) continue;
    const std::string value = flag.kind == Flag::Kind::kSwitch     ? (flag.initial == "true" ? "false" : "true")
                              : flag.kind == Flag::Kind::kNumber   ? "7"
                              : flag.kind == Flag::Kind::kDuration ? "7s"
                              : flag.values.empty()                ? "x"
                                                    : std::string(flag.values.substr(0, flag.values.find('|')));
    const std::string source = "--" + std::string(flag.name);
    const auto parsed = parse({source + "=" + value});
    ASSERT_TRUE(parsed) << parsed.error().message;
    EXPECT_THAT(parsed->warnings, ElementsAre(testing::StartsWith(source + " has no effect: ")));
  }
}

TEST(Parse, MissingFeaturesAreRefusedByNameUnlessNothingIsAsked) {
  for (const Flag& flag : config::flags_of_others()) {
    if (flag.standing != Flag::Standing::kMissing) continue;
    const std::string source = "--" + std::string(flag.name);
    const std::string harmless(flag.values.substr(0, flag.values.find('|')));
    const auto accepted = parse({source + "=" + harmless});
    ASSERT_TRUE(accepted) << source << ": " << accepted.error().message;
    EXPECT_THAT(accepted->warnings, IsEmpty()) << source;
    const std::string asking = flag.kind == Flag::Kind::kSwitch     ? (harmless == "true" ? "false" : "true")
                               : flag.kind == Flag::Kind::kNumber   ? "7"
                               : flag.kind == Flag::Kind::kDuration ? "7s"
                                                                    : "something";
    EXPECT_THAT(refusal({source + "=" + asking}), HasSubstr(source + ": \"" + asking + "\" is not supported yet: "));
  }
}

TEST(Parse, EqualValuesInOtherSpellingsAskForNothing) {
  EXPECT_TRUE(parse({"--client-cert-auth=F"}));
  EXPECT_THAT(parse({"--discovery-dial-timeout=2000ms"}).value().warnings, testing::IsEmpty());
  EXPECT_THAT(parse({"--discovery-dial-timeout=2001ms"}).value().warnings,
              testing::ElementsAre(HasSubstr("--discovery-dial-timeout has no effect")));
}

TEST(Parse, FeatureGatesAreKnownByName) {
  const auto parsed = parse({"--feature-gates=LeaseCheckpoint=true,StopGRPCServiceOnDefrag=true"});
  ASSERT_TRUE(parsed);
  EXPECT_THAT(parsed->warnings, ElementsAre(HasSubstr("LeaseCheckpoint=true has no effect"),
                                            HasSubstr("StopGRPCServiceOnDefrag=true has no effect")));
}

TEST(Parse, LogOutputsAreDefaultOrAList) {
  EXPECT_EQ(options({"--log-outputs=default"}).log.outputs, "stderr");
  EXPECT_EQ(options({"--log-outputs=stdout,stderr"}).log.outputs, "stdout,stderr");
  EXPECT_THAT(refusal({"--log-outputs=systemd/journal"}), HasSubstr("use stderr"));
}

TEST(Parse, VersionBeginsAsEtcds) {
  const auto parsed = parse({"--version", "--name=x"});
  ASSERT_TRUE(parsed);
  ASSERT_TRUE(parsed->print);
  EXPECT_TRUE(parsed->print->starts_with("etcd Version: 3.6.14\n")) << *parsed->print;
  EXPECT_THAT(*parsed->print, HasSubstr("Conclave Version: " CONCLAVE_PROJECT_VERSION "\n"));
  EXPECT_FALSE(parse({"--version=false"})->print);
}

TEST(Parse, HelpNamesEveryFlag) {
  for (const char* form : {"--help", "-h", "-help"}) {
    const auto parsed = parse({form});
    ASSERT_TRUE(parsed);
    ASSERT_TRUE(parsed->print);
    for (const auto* table : {&config::supported_flags(), &config::flags_of_others()}) {
      for (const Flag& flag : *table) EXPECT_THAT(*parsed->print, HasSubstr("--" + std::string(flag.name) + " "));
    }
  }
}

TEST(Flags, AreListedOnce) {
  std::set<std::string_view> names;
  for (const auto* table : {&config::supported_flags(), &config::flags_of_others()}) {
    for (const Flag& flag : *table) {
      EXPECT_TRUE(names.insert(flag.name).second) << flag.name;
      EXPECT_FALSE(flag.text.empty()) << flag.name;
    }
  }
  // Those that tools start a server with (the ones they give most).
  for (const char* known :
       {"strict-reconfig-check", "peer-auto-tls", "cert-file", "initial-corrupt-check", "feature-gates",
        "snapshot-catchup-entries", "max-concurrent-streams", "grpc-keepalive-timeout", "listen-metrics-urls",
        "v2-deprecation", "discovery-endpoints", "host-whitelist", "cors", "max-wals"}) {
    EXPECT_TRUE(names.contains(known)) << known;
  }
}

}  // namespace
