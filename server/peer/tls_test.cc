// Peer connections over TLS and Unix sockets.
#include <gmock/gmock.h>

#include "peer/test_peer.h"
#include "tls/test_certificates.h"

namespace peer {
namespace {

using http::test::Issued;
using http::test::Pki;
using testing::HasSubstr;

// A member that listens on one URL.
struct TlsNode {
  TlsNode(uint64_t id, http::TlsOptions files, const std::string& listen_url = "https://127.0.0.1:0",
          bool check_address = true)
      : id(id), tls(http::Tls::load(std::move(files)).value()) {
    auto listener = std::move(Listener::bind({listen_url}).value());
    url = listener->urls()[0];
    constexpr std::chrono::seconds kGenerous{2};  // a busy machine must not look like a dead connection
    network = make_network({.cluster_id = kCluster,
                            .member_id = id,
                            .listener = std::move(listener),
                            .election_timeout = kGenerous,
                            .tls = tls,
                            .check_peer_address = check_address},
                           registry);
    CHECK(network->start(got).has_value());
  }
  void know(const TlsNode& other) const { network->set_peers({{.id = other.id, .urls = {other.url}}}, {}); }
  bool deliver(uint64_t to, Lane lane, const Bytes& frame) const {
    return eventually([&] { return network->send(to, lane, frame); });
  }

  uint64_t id;
  std::shared_ptr<http::Tls> tls;
  std::string url;
  metrics::Registry registry;
  Recorder got;
  std::unique_ptr<Network> network;
};

class PeerTls : public testing::Test {
 protected:
  http::TlsOptions files(const Issued& own) const {
    return {.cert_file = own.cert_file,
            .key_file = own.key_file,
            .trusted_ca_file = ca.cert_file,
            .crl_file = crl_file,
            .reload_period = std::chrono::hours(1)};
  }
  http::TlsOptions files(const http::test::CertificateRequest& request = {}) { return files(pki.issue(request, &ca)); }
  // The response to a join request, or the error.
  static std::string ask(const std::string& url, const http::TlsOptions& as) {
    const auto answer = ask_cluster({url}, Network::Question::kMembers, kAskTimeout, http::Tls::load(as).value());
    return answer ? *answer : answer.error().message;
  }
  static bool admits(const TlsNode& node, const http::TlsOptions& as) { return ask(node.url, as) == "who we are"; }

  Pki pki;
  Issued ca = pki.authority("ca");
  std::string crl_file = pki.file(Pki::revoke(ca, {}));
};

TEST_F(PeerTls, EverySchemeCarriesEveryChannel) {
  std::vector<Bytes> frames;
  for (const size_t size : {0U, 1U, 16'368U, 16'384U, 16'385U, 3U, 1'000'000U, 700'000U, 5U}) {
    Bytes& frame = frames.emplace_back(size, '\0');
    for (size_t i = 0; i < size; ++i) frame[i] = static_cast<char>(i * i + size);
  }
  const std::string path = pki.directory() + "/localhost:";
  for (const std::string& prefix : {std::string("https://127.0.0.1:0"), "unix://" + path, "unixs://" + path}) {
    const bool tcp = prefix.starts_with("https");
    TlsNode a(1, files(), tcp ? prefix : prefix + "1");
    TlsNode b(2, files(), tcp ? prefix : prefix + "2");
    a.know(b);
    b.know(a);
    for (const Lane lane : kAllLanes) {
      for (const Bytes& frame : frames) ASSERT_TRUE(a.deliver(2, lane, frame));
      ASSERT_TRUE(eventually([&] { return b.got.count(1, lane) == frames.size(); })) << prefix;
      EXPECT_TRUE(b.got.frames(1, lane) == frames) << prefix;
    }
    EXPECT_TRUE(admits(a, files())) << prefix;
  }
  EXPECT_FALSE(std::filesystem::exists(path + "1"));
}

TEST_F(PeerTls, ASocketPathDoesNotReplaceAnotherFile) {
  EXPECT_FALSE(Listener::bind({"unix://" + ca.cert_file}));
  EXPECT_EQ(http::read_tls_file(ca.cert_file), ca.pem);
}

TEST_F(PeerTls, IncomingConnectionsNeedATrustedCertificate) {
  const Issued revoked = pki.issue({}, &ca);
  Pki::replace(crl_file, Pki::revoke(ca, {revoked}, /*der=*/true));
  const TlsNode a(1, files());
  const Issued other_ca = pki.authority("other");
  EXPECT_TRUE(admits(a, files()));
  EXPECT_FALSE(admits(a, {.trusted_ca_file = ca.cert_file}));
  EXPECT_FALSE(admits(a, files(pki.issue({}, &other_ca))));
  EXPECT_FALSE(admits(a, files(revoked)));
  EXPECT_FALSE(admits(a, files({.lifetime = std::chrono::minutes(-1)})));
  EXPECT_FALSE(ask_cluster({"http" + a.url.substr(a.url.find("://"))}));
  EXPECT_THAT(ask_cluster({a.url}).error().message, HasSubstr("the URL requires TLS"));

  http::TlsOptions separate = files({.usage = "serverAuth"});
  EXPECT_FALSE(admits(a, separate));
  const Issued client = pki.issue({.usage = "clientAuth"}, &ca);
  separate.client_cert_file = client.cert_file;
  separate.client_key_file = client.key_file;
  EXPECT_TRUE(admits(a, separate));
}

TEST_F(PeerTls, OutgoingConnectionsVerifyTheServer) {
  const Issued other_ca = pki.authority("other");
  const Issued revoked = pki.issue({}, &ca);
  Pki::replace(crl_file, Pki::revoke(ca, {revoked}));
  const TlsNode untrusted(1, files(pki.issue({}, &other_ca)));
  EXPECT_THAT(ask(untrusted.url, files()), HasSubstr("is not trusted"));
  EXPECT_THAT(ask(TlsNode(1, files(revoked)).url, files()), HasSubstr("is revoked"));
  EXPECT_THAT(ask(TlsNode(1, files({.name = "127.0.0.1", .alternative_names = "IP:127.0.0.2"})).url, files()),
              HasSubstr("is not valid for 127.0.0.1"));
  const TlsNode named(1, files({.alternative_names = "DNS:localhost"}));
  EXPECT_EQ(ask("https://localhost" + named.url.substr(named.url.rfind(':')), files()), "who we are");

  http::TlsOptions automatic = files();
  automatic.verify_servers = false;
  EXPECT_TRUE(admits(untrusted, automatic));
}

TEST_F(PeerTls, TheCertificateMustNameTheSourceAddress) {
  const TlsNode strict(1, files());
  EXPECT_TRUE(admits(strict, files({.alternative_names = ""})));
  EXPECT_TRUE(admits(strict, files({.alternative_names = "IP:127.0.0.2,DNS:localhost"})));
  EXPECT_FALSE(admits(strict, files({.alternative_names = "IP:127.0.0.2"})));
  // Resolves without a name server, to another address.
  EXPECT_FALSE(admits(strict, files({.alternative_names = "DNS:127.0.0.2,DNS:*.invalid"})));
  const TlsNode skipping(1, files(), "https://127.0.0.1:0", /*check_address=*/false);
  EXPECT_TRUE(admits(skipping, files({.alternative_names = "IP:127.0.0.2"})));
}

TEST_F(PeerTls, AllowedNamesApplyInBothDirections) {
  http::TlsOptions by_name = files({.name = "a"});
  by_name.allowed_common_names = {"a", "b"};
  const TlsNode a(1, by_name);
  EXPECT_TRUE(admits(a, files({.name = "b"})));
  EXPECT_FALSE(admits(a, files({.name = "c"})));
  EXPECT_FALSE(admits(a, files({.name = std::string("b\0c", 3)})));
  EXPECT_THAT(ask(TlsNode(1, files({.name = "c"})).url, by_name), HasSubstr("allowed common name"));

  http::TlsOptions by_host = files();
  by_host.allowed_hostnames = {"a.example", "m1.peers.example"};
  const TlsNode b(1, by_host);
  EXPECT_TRUE(admits(b, files({.alternative_names = "IP:127.0.0.1,DNS:*.peers.example"})));
  EXPECT_FALSE(admits(b, files({.name = "a.example"})));
}

TEST_F(PeerTls, OnePortMayTakeBothSchemes) {
  const Node node(1, [&](Options& options) {
    const std::string plain = options.listener->urls()[0];
    options.listener.reset();
    options.listen_urls = {plain, "https" + plain.substr(plain.find("://"))};
    options.tls = http::Tls::load(files()).value();
  });
  EXPECT_EQ(ask(node.url(), files()), "who we are");
  EXPECT_EQ(ask("https" + node.url().substr(node.url().find("://")), files()), "who we are");
}

TEST_F(PeerTls, RevocationClosesEstablishedConnections) {
  const Issued second = pki.issue({}, &ca);
  TlsNode a(1, files());
  TlsNode b(2, files(second));
  a.know(b);
  b.know(a);
  for (const Lane lane : kAllLanes) ASSERT_TRUE(a.deliver(2, lane, "x") && b.deliver(1, lane, "x"));
  ASSERT_TRUE(eventually([&] { return a.got.count(2, Lane::kAppend) == 1; }));
  Pki::replace(crl_file, Pki::revoke(ca, {second}));
  a.tls->reload();
  (void)b.network->send(1, Lane::kAppend, "after the revocation");
  EXPECT_TRUE(
      eventually([&] { return a.got.unreachable(2) >= Network::kLanes && b.got.unreachable(1) >= Network::kLanes; }));
  EXPECT_EQ(a.got.count(2, Lane::kAppend), 1U);
}

TEST_F(PeerTls, RevocationClosesReverseConnections) {
  for (const bool by_opener : {true, false}) {
    const Issued first = pki.issue({}, &ca);
    const Issued second = pki.issue({}, &ca);
    TlsNode a(1, files(first));
    TlsNode b(2, files(second));
    a.network->set_peers({{.id = 2, .urls = {reserve_url().insert(4, "s")}}}, {});
    b.know(a);
    for (const Lane lane : kAllLanes) ASSERT_TRUE(a.deliver(2, lane, "x"));
    Pki::replace(crl_file, Pki::revoke(ca, {by_opener ? first : second}));
    (by_opener ? b : a).tls->reload();
    EXPECT_TRUE(eventually([&] { return a.got.unreachable(2) >= Network::kLanes; }));
  }
}

TEST_F(PeerTls, ReverseConnectionsDoNotBypassVerification) {
  http::TlsOptions no_client_certificates = files();
  no_client_certificates.trusted_ca_file.clear();
  const TlsNode plain(1, files(), "http://127.0.0.1:0");
  const TlsNode unverifying(2, no_client_certificates);
  const TlsNode secure(3, files());
  const TlsNode opener(4, files());
  const Network::Peer stale{.id = 4, .urls = {reserve_url().insert(4, "s")}};
  plain.network->set_peers({{.id = 4}}, {});
  unverifying.network->set_peers({stale}, {});
  opener.network->set_peers(
      {{.id = 1, .urls = {plain.url}}, {.id = 2, .urls = {unverifying.url}}, {.id = 3, .urls = {secure.url}}}, {});
  ASSERT_TRUE(opener.deliver(1, Lane::kControl, "x") && opener.deliver(2, Lane::kControl, "x"));
  secure.network->set_peers({stale}, {});  // last, so the others have had as much time
  for (const Lane lane : kAllLanes) ASSERT_TRUE(secure.deliver(4, lane, "x"));
  EXPECT_FALSE(plain.network->send(4, Lane::kControl, "x"));
  EXPECT_FALSE(unverifying.network->send(4, Lane::kControl, "x"));
}

TEST_F(PeerTls, RenewalLosesNoFrame) {
  const Issued first = pki.issue({}, &ca);
  TlsNode a(1, files(first));
  TlsNode b(2, files());
  b.know(a);
  a.know(b);
  for (const Lane lane : kAllLanes) ASSERT_TRUE(a.deliver(2, lane, "first"));
  size_t sent = 1;
  const auto send = [&] {
    constexpr size_t kBurst = 4;
    constexpr size_t kBacklogMax = 1000;
    for (size_t i = 0; i < kBurst && sent - b.got.count(1, Lane::kForward) < kBacklogMax; ++i) {
      EXPECT_TRUE(a.network->send(2, Lane::kForward, std::to_string(sent++)));
    }
  };
  const auto renewals = [&](int count) {
    return [&, count] {
      send();
      return a.registry.text().find("conclave_peer_tls_renewals_total{To=\"2\"} " + std::to_string(count) + "\n") !=
             std::string::npos;
    };
  };

  // A certificate that the peer rejects leaves the working connections in place.
  const Issued next_ca = pki.authority("next");
  Pki::replace(first, pki.issue({}, &next_ca));
  a.tls->reload();
  EXPECT_FALSE(admits(b, files(first)));
  Pki::replace(ca.cert_file, ca.pem + next_ca.pem);
  b.tls->reload();
  ASSERT_TRUE(eventually(renewals(Network::kLanes)));
  ASSERT_TRUE(eventually([&] { return b.got.count(1, Lane::kForward) == sent; }));

  // The new connections do not depend on the old certificate.
  Pki::replace(crl_file, Pki::revoke(ca, {first}));
  b.tls->reload();
  a.tls->reload();
  ASSERT_TRUE(eventually(renewals(2 * Network::kLanes)));
  ASSERT_TRUE(eventually([&] { return b.got.count(1, Lane::kForward) == sent; }));
  const std::vector<Bytes> frames = b.got.frames(1, Lane::kForward);
  EXPECT_EQ(std::set<Bytes>(frames.begin(), frames.end()).size(), sent);
  EXPECT_EQ(a.got.unreachable(2), 0);
  EXPECT_EQ(a.got.disconnected(2) + b.got.disconnected(1), 0);
}

}  // namespace
}  // namespace peer
