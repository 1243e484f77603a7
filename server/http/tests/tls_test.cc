// https on the client port: who gets in, what is spoken inside, and certificates that change.
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <stdlib.h>
#include <sys/socket.h>

#include <csignal>
#include <filesystem>
#include <fstream>
#include <thread>

#include "http/tests/test_grpc_client.h"
#include "http/tests/test_server.h"
#include "tls/test_certificates.h"

namespace http {
namespace {

using namespace std::chrono_literals;
using test::Client;
using test::Issued;
using test::Pki;

struct Offer {
  std::string protocols = {};  // as ALPN has them: each with its length before it
  std::string cert_file = {};
  std::string key_file = {};
  int version_max = TLS1_3_VERSION;
  std::string ciphers = {};                   // of TLS 1.2
  std::shared_ptr<SSL_SESSION> session = {};  // to resume
};

// Over a socket of its own, blocking.
class TlsClient {
 public:
  TlsClient(const std::string& url, const std::string& ca_file, const Offer& offer = {})
      : context_(SSL_CTX_new(TLS_client_method())), socket_("http" + url.substr(url.find("://"))) {
    SSL_CTX_set_verify(context_, SSL_VERIFY_PEER, nullptr);
    SSL_CTX_set_min_proto_version(context_, 0);
    SSL_CTX_set_max_proto_version(context_, offer.version_max);
    SSL_CTX_set_security_level(context_, 0);
    EXPECT_EQ(SSL_CTX_load_verify_file(context_, ca_file.c_str()), 1);
    if (!offer.cert_file.empty()) {
      EXPECT_EQ(SSL_CTX_use_certificate_chain_file(context_, offer.cert_file.c_str()), 1);
      EXPECT_EQ(SSL_CTX_use_PrivateKey_file(context_, offer.key_file.c_str(), SSL_FILETYPE_PEM), 1);
    }
    if (!offer.ciphers.empty()) {
      EXPECT_EQ(SSL_CTX_set_cipher_list(context_, offer.ciphers.c_str()), 1);
    }
    ssl_ = SSL_new(context_);
    if (offer.session != nullptr) SSL_set_session(ssl_, offer.session.get());
    if (!offer.protocols.empty()) {
      SSL_set_alpn_protos(ssl_, reinterpret_cast<const unsigned char*>(offer.protocols.data()),
                          static_cast<unsigned>(offer.protocols.size()));
    }
    const timeval timeout{.tv_sec = 10, .tv_usec = 0};
    ::setsockopt(socket_.socket(), SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout));
    SSL_set_fd(ssl_, socket_.socket());
    connected_ = uninterrupted([&] { return SSL_connect(ssl_); }) == 1;
  }
  ~TlsClient() {
    SSL_free(ssl_);
    SSL_CTX_free(context_);
  }
  TlsClient(const TlsClient&) = delete;
  TlsClient& operator=(const TlsClient&) = delete;

  bool connected() const { return connected_; }
  bool resumed() const { return SSL_session_reused(ssl_) == 1; }
  // A copy, because OpenSSL invalidates the original when the connection is not shut down.
  std::shared_ptr<SSL_SESSION> session() const { return {SSL_SESSION_dup(SSL_get_session(ssl_)), SSL_SESSION_free}; }
  std::string protocol() const {
    const unsigned char* name = nullptr;
    unsigned size = 0;
    SSL_get0_alpn_selected(ssl_, &name, &size);
    return {reinterpret_cast<const char*>(name), size};
  }
  void send(std::string_view bytes) {
    while (!bytes.empty()) {
      const int sent = SSL_write(ssl_, bytes.data(), static_cast<int>(bytes.size()));
      if (sent <= 0) return;
      bytes.remove_prefix(static_cast<size_t>(sent));
    }
  }
  // "" when the connection is over.
  std::string receive() {
    std::string some(65536, '\0');
    const int size = uninterrupted([&] { return SSL_read(ssl_, some.data(), static_cast<int>(some.size())); });
    some.resize(size > 0 ? static_cast<size_t>(size) : 0);
    return some;
  }
  std::string until_end() {
    std::string all;
    for (std::string some; !(some = receive()).empty();) all += some;
    return all;
  }
  bool told_of_the_end() const { return (SSL_get_shutdown(ssl_) & SSL_RECEIVED_SHUTDOWN) != 0; }

 private:
  // A read with a timeout fails with EINTR when the process is stopped and resumed.
  static int uninterrupted(const std::function<int()>& call) {
    for (;;) {
      errno = 0;
      if (const int result = call(); result > 0 || errno != EINTR) return result;
    }
  }

  SSL_CTX* const context_;
  Client socket_;
  SSL* ssl_ = nullptr;
  bool connected_ = false;
};

std::string request(std::string_view path, std::string_view body, std::string_view more = "Connection: close\r\n") {
  std::string text = "POST " + std::string(path) + " HTTP/1.1\r\nHost: x\r\nContent-Length: ";
  return text.append(std::to_string(body.size())).append("\r\n").append(more).append("\r\n").append(body);
}

class TlsTest : public test::ServerTest {
 protected:
  TlsTest() {
    std::signal(SIGPIPE, SIG_IGN);  // for OpenSSL's client
    char name[] = "/tmp/conclave-tls-XXXXXX";
    folder_ = ::mkdtemp(name);
  }
  ~TlsTest() override { std::filesystem::remove_all(folder_); }

  SelfSigned make(const std::string& name) {
    auto made = self_signed(folder_ + "/" + name, {"127.0.0.1", "localhost"}, 1);
    EXPECT_TRUE(made) << made.error().message;
    return made.value_or(SelfSigned());
  }
  // With the certificate "server", which is its own CA.
  void start_tls(TlsOptions tls = {}, Limits limits = {}, std::vector<std::string> urls = {"https://127.0.0.1:0"}) {
    own_ = make("server");
    tls.cert_file = own_.cert_file;
    tls.key_file = own_.key_file;
    start({.limits = limits, .tls = std::move(tls)}, std::move(urls));
  }
  void expect_answer(const std::string& url, const Offer& offer = {}) {
    TlsClient client(url, own_.cert_file, offer);
    ASSERT_TRUE(client.connected());
    client.send(request("/v3/kv/range", R"({"key":"YQ=="})"));
    const std::string answer = client.until_end();
    EXPECT_TRUE(answer.starts_with("HTTP/1.1 200")) << answer;
    EXPECT_TRUE(answer.ends_with(R"({"kvs":[{"key":"YQ=="}]})")) << answer;
    EXPECT_TRUE(client.told_of_the_end());
  }

  std::string folder_;
  SelfSigned own_;
};

TEST_F(TlsTest, CallsAreAnswered) {
  start_tls();
  EXPECT_TRUE(url_.starts_with("https://127.0.0.1:"));
  expect_answer(url_);
  expect_answer(url_, {.version_max = TLS1_2_VERSION});
}

// Much in both directions on one connection, in pieces that do not fit the protocol's records.
TEST_F(TlsTest, LargeAnswersAndManyRequests) {
  start_tls();
  TlsClient client(url_, own_.cert_file);
  ASSERT_TRUE(client.connected());
  const std::string body = R"({"key":")" + std::string(400'000, 'A') + R"(","limit":"10"})";
  std::string all;
  for (int i = 0; i < 20; ++i) all += request("/v3/kv/range", R"({"key":"YQ=="})", "");
  all += request("/v3/kv/range", body);
  client.send(all);
  const std::string answer = client.until_end();
  size_t answers = 0;
  for (size_t at = 0; (at = answer.find("HTTP/1.1 200 OK", at)) != answer.npos; ++at) ++answers;
  EXPECT_EQ(answers, 21U);
  EXPECT_GT(answer.size(), 4'000'000U);
}

TEST_F(TlsTest, TheProtocolInside) {
  start_tls();
  const auto chosen = [this](const std::string& offered) {
    return TlsClient(url_, own_.cert_file, {.protocols = offered}).protocol();
  };
  EXPECT_EQ(chosen("\x02h2"), "h2");
  EXPECT_EQ(chosen("\x02h2\x08http/1.1"), "h2");
  EXPECT_EQ(chosen("\x08http/1.1"), "http/1.1");
  EXPECT_EQ(chosen(""), "");
  EXPECT_FALSE(TlsClient(url_, own_.cert_file, {.protocols = "\x04smtp"}).connected());
  TlsClient client(url_, own_.cert_file, {.protocols = "\x02h2"});
  client.send(std::string(test::kPreface) + test::frame(NGHTTP2_SETTINGS, 0, 0, ""));
  EXPECT_EQ(client.receive().at(3), NGHTTP2_SETTINGS);
}

TEST_F(TlsTest, ClientsMayNeedACertificate) {
  const SelfSigned known = make("known");
  const SelfSigned unknown = make("unknown");
  start_tls({.trusted_ca_file = known.cert_file});
  expect_answer(url_, {.cert_file = known.cert_file, .key_file = known.key_file});
  for (const Offer& offer : {Offer{}, Offer{.cert_file = unknown.cert_file, .key_file = unknown.key_file}}) {
    TlsClient client(url_, own_.cert_file, offer);
    client.send(request("/v3/kv/range", "{}"));
    EXPECT_EQ(client.until_end(), "");
  }
}

TEST_F(TlsTest, OldVersionsAreRefused) {
  start_tls({.min_version = TlsVersion::k1_3});
  EXPECT_FALSE(TlsClient(url_, own_.cert_file, {.version_max = TLS1_2_VERSION}).connected());
  expect_answer(url_);
}

TEST_F(TlsTest, FilesAreReadAgain) {
  start_tls({.reload_period = 1h});
  const SelfSigned next = make("next");
  const std::string old = folder_ + "/old.pem";
  std::filesystem::copy_file(own_.cert_file, old);
  // Between the two steps they do not fit each other, and the old ones are used.
  std::filesystem::rename(next.cert_file, own_.cert_file);
  server_->tls()->reload();
  EXPECT_TRUE(TlsClient(url_, old).connected());
  EXPECT_FALSE(TlsClient(url_, own_.cert_file).connected());
  std::filesystem::rename(next.key_file, own_.key_file);
  server_->tls()->reload();
  EXPECT_FALSE(TlsClient(url_, old).connected());
  expect_answer(url_);
}

TEST_F(TlsTest, PlainAndEncryptedPortsTogether) {
  start_tls({}, {}, {"http://127.0.0.1:0", "https://localhost:0"});
  expect_healthy();
  expect_answer(server_->urls()[1]);
  Client client("http" + server_->urls()[1].substr(5));
  client.post("/v3/kv/range", "{}");
  const auto answer = client.response();
  ASSERT_TRUE(answer);
  EXPECT_EQ(answer->status, 400);
  EXPECT_EQ(answer->body, "Client sent an HTTP request to an HTTPS server.\n");
}

TEST_F(TlsTest, OnePortMayTakeBoth) {
  start_tls({}, {}, {"http://127.0.0.1:0", "https://127.0.0.1:0"});
  const auto urls = server_->urls();
  ASSERT_EQ(urls.size(), 2U);
  EXPECT_EQ(urls[1], "https" + urls[0].substr(4));
  expect_healthy();
  expect_answer(urls[1]);
}

TEST_F(TlsTest, HandshakesThatDoNotEnd) {
  start_tls({}, {.handshake_timeout = 50ms});
  Client silent("http" + url_.substr(5));
  silent.send("\x16\x03\x01");
  EXPECT_TRUE(silent.closed());
  EXPECT_TRUE(Client("http" + url_.substr(5)).closed()) << "a client that sends nothing";
  Client nonsense("http" + url_.substr(5));
  nonsense.send("\x16" + std::string(100, 'x'));
  EXPECT_TRUE(nonsense.closed());
}

TEST_F(TlsTest, FilesThatCannotBeUsed) {
  const SelfSigned one = make("one");
  const SelfSigned two = make("two");
  std::ofstream(folder_ + "/empty").close();
  const auto refusal = [this](TlsOptions tls) {
    Server server(service_.router, {.tls = std::move(tls)});
    const Status listening = server.listen({"https://127.0.0.1:0"});
    return listening ? "was accepted" : listening.error().message;
  };
  EXPECT_EQ(refusal({.cert_file = "/nowhere/c.pem"}),
            "/nowhere/c.pem: cannot be read as a certificate in PEM: No such file or directory");
  EXPECT_TRUE(refusal({.cert_file = one.cert_file, .key_file = two.key_file}).starts_with(two.key_file + ": "));
  EXPECT_TRUE(refusal({.cert_file = one.cert_file, .key_file = one.key_file, .trusted_ca_file = folder_ + "/empty"})
                  .starts_with(folder_ + "/empty: "));
}

class MutualTlsTest : public test::ServerTest {
 protected:
  MutualTlsTest() { std::signal(SIGPIPE, SIG_IGN); }

  void start_with(TlsOptions tls) {
    if (tls.cert_file.empty()) {
      tls.cert_file = own_.cert_file;
      tls.key_file = own_.key_file;
    }
    tls.reload_period = 1h;
    start({.tls = std::move(tls)}, {"https://127.0.0.1:0"});
  }
  static Offer as(const Issued& client, int version = TLS1_3_VERSION) {
    return {.cert_file = client.cert_file, .key_file = client.key_file, .version_max = version};
  }
  // Keeps the connection open.
  static bool is_served(TlsClient& client) {
    client.send(request("/v3/kv/range", "{}", ""));
    return client.receive().starts_with("HTTP/1.1 200");
  }
  bool admits(const Offer& offer) {
    TlsClient client(url_, root_.cert_file, offer);
    return client.connected() && is_served(client);
  }
  std::shared_ptr<SSL_SESSION> session_of(const Offer& offer) {
    TlsClient client(url_, root_.cert_file, offer);
    EXPECT_TRUE(is_served(client));
    return client.session();
  }
  // The certificate name that a handler sees.
  std::string name_of(TlsClient& client, bool http2 = false) {
    // HPACK literals without indexing; every length is below 127.
    const auto field = [](const std::string& name, const std::string& value) {
      return std::string{'\0', static_cast<char>(name.size())} + name + static_cast<char>(value.size()) + value;
    };
    const std::string headers = field(":method", "POST") + field(":scheme", "https") + field(":authority", "x") +
                                field(":path", "/etcdserverpb.KV/Txn") + field("content-type", "application/grpc") +
                                field("te", "trailers");
    client.send(!http2 ? request("/v3/kv/txn", "{}")
                       : std::string(test::kPreface) + test::frame(NGHTTP2_SETTINGS, 0, 0, "") +
                             test::frame(NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS, 1, headers) +
                             test::frame(NGHTTP2_DATA, NGHTTP2_FLAG_END_STREAM, 1, test::framed(std::string_view())));
    return service_.take_txn().info.peer->certificate_name;
  }

  Pki pki_;
  const Issued root_ = pki_.authority("root");
  const Issued intermediate_ = pki_.authority("intermediate", &root_);
  const Issued own_ = pki_.issue({}, &root_);
};

TEST_F(MutualTlsTest, HandlersSeeTheVerifiedCommonName) {
  start_with({.trusted_ca_file = root_.cert_file});
  Issued user = pki_.issue({.name = "J\xc3\xbcrgen"}, &intermediate_);
  Pki::replace(user.cert_file, user.pem + intermediate_.pem);
  for (const int version : {TLS1_2_VERSION, TLS1_3_VERSION}) {
    for (const bool http2 : {false, true}) {
      TlsClient first(url_, root_.cert_file, as(user, version));
      EXPECT_EQ(name_of(first, http2), "J\xc3\xbcrgen");
      TlsClient second(url_, root_.cert_file, {.version_max = version, .session = session_of(as(user, version))});
      ASSERT_TRUE(second.resumed());
      EXPECT_EQ(name_of(second, http2), "J\xc3\xbcrgen");
    }
  }
  TlsClient truncated(url_, root_.cert_file, as(pki_.issue({.name = std::string("root\0x", 6)}, &root_)));
  EXPECT_EQ(name_of(truncated), "");
}

TEST_F(MutualTlsTest, AnUnverifiedCertificateGivesNoName) {
  start_with({});
  TlsClient client(url_, root_.cert_file, as(pki_.issue({.name = "root"}, &root_)));
  EXPECT_EQ(name_of(client), "");
}

TEST_F(MutualTlsTest, AnIntermediateCaAloneIsATrustAnchor) {
  start_with({.trusted_ca_file = intermediate_.cert_file});
  EXPECT_TRUE(admits(as(pki_.issue({}, &intermediate_))));
  EXPECT_FALSE(admits(as(pki_.issue({}, &root_))));
}

TEST_F(MutualTlsTest, AnExpiredCertificateCannotResume) {
  start_with({.trusted_ca_file = root_.cert_file});
  const Issued user = pki_.issue({.lifetime = 4s}, &root_);
  std::vector<Offer> offers = {as(user, TLS1_2_VERSION), as(user, TLS1_3_VERSION)};
  for (Offer& offer : offers) {
    EXPECT_TRUE(
        TlsClient(url_, root_.cert_file, {.version_max = offer.version_max, .session = session_of(offer)}).resumed());
    offer.session = session_of(offer);
  }
  while (X509_cmp_current_time(X509_get0_notAfter(user.certificate.get())) > 0) std::this_thread::sleep_for(10ms);
  for (const Offer& offer : offers) EXPECT_FALSE(admits(offer));
}

TEST_F(MutualTlsTest, RevocationEndsConnectionsAndSessions) {
  const std::string crl_file = pki_.file(Pki::revoke(root_, {}));
  start_with({.trusted_ca_file = root_.cert_file, .crl_file = crl_file});
  const Issued user = pki_.issue({}, &root_);
  const Issued indirect = pki_.issue({}, &intermediate_);
  Pki::replace(indirect.cert_file, indirect.pem + intermediate_.pem);
  TlsClient busy(url_, root_.cert_file, as(user));
  TlsClient resumed(url_, root_.cert_file, {.session = session_of(as(indirect))});
  TlsClient waiting(url_, root_.cert_file, as(user));
  TlsClient other(url_, root_.cert_file, as(pki_.issue({}, &root_)));
  for (TlsClient* client : {&busy, &resumed, &other}) ASSERT_TRUE(is_served(*client));
  waiting.send(request("/v3/kv/txn", "{}"));
  const UnaryCall unanswered = service_.take_txn();

  Pki::replace(crl_file, Pki::revoke(root_, {user, intermediate_}));
  server_->tls()->reload();
  EXPECT_FALSE(admits({.session = busy.session()}));
  EXPECT_FALSE(admits(as(user)));
  EXPECT_FALSE(is_served(busy));
  EXPECT_FALSE(is_served(resumed));
  EXPECT_EQ(waiting.until_end(), "");
  EXPECT_TRUE(waiting.told_of_the_end());
  EXPECT_TRUE(is_served(other));
}

TEST_F(MutualTlsTest, RemovingACaClosesItsConnections) {
  const Issued next = pki_.authority("next");
  const std::string trusted = pki_.file(root_.pem + next.pem);
  start_with({.trusted_ca_file = trusted});
  TlsClient old_client(url_, root_.cert_file, as(pki_.issue({}, &root_)));
  TlsClient new_client(url_, root_.cert_file, as(pki_.issue({}, &next)));
  ASSERT_TRUE(is_served(old_client) && is_served(new_client));
  Pki::replace(trusted, next.pem);
  server_->tls()->reload();
  old_client.until_end();
  EXPECT_TRUE(old_client.told_of_the_end());
  EXPECT_TRUE(is_served(new_client));
}

TEST_F(MutualTlsTest, AllowedHostnamesMatchAlternativeNames) {
  start_with({.trusted_ca_file = root_.cert_file, .allowed_hostnames = {"app.example", "10.0.0.1"}});
  EXPECT_TRUE(admits(as(pki_.issue({.alternative_names = "DNS:APP.example"}, &root_))));
  EXPECT_TRUE(admits(as(pki_.issue({.alternative_names = "IP:10.0.0.1"}, &root_))));
  EXPECT_FALSE(admits(as(pki_.issue({.name = "app.example", .alternative_names = ""}, &root_))));
  EXPECT_FALSE(admits(as(pki_.issue({.alternative_names = "DNS:other.example"}, &root_))));
}

TEST_F(MutualTlsTest, WeakCipherSuitesMustBeNamed) {
  const Issued rsa = pki_.issue({.rsa = true}, &root_);
  const auto accepts = [&](const char* cipher) { return admits({.version_max = TLS1_2_VERSION, .ciphers = cipher}); };
  start_with({.cert_file = rsa.cert_file, .key_file = rsa.key_file});
  EXPECT_TRUE(accepts("ECDHE-RSA-AES128-GCM-SHA256"));
  for (const char* weak : {"AES128-SHA", "AES128-GCM-SHA256", "ECDHE-RSA-AES128-SHA"})
    EXPECT_FALSE(accepts(weak)) << weak;

  start_with({.cert_file = rsa.cert_file, .key_file = rsa.key_file, .cipher_suites = {"TLS_RSA_WITH_AES_128_CBC_SHA"}});
  EXPECT_TRUE(accepts("AES128-SHA"));
  EXPECT_FALSE(accepts("ECDHE-RSA-AES128-GCM-SHA256"));
  EXPECT_TRUE(admits({})) << "TLS 1.3 is not affected";
}

}  // namespace
}  // namespace http
