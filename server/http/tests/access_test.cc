// --cors and --host-whitelist.
#include <gmock/gmock.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>

#include <csignal>
#include <filesystem>

#include "http/tests/test_server.h"
#include "tls/tls_context.h"

namespace http {
namespace {

constexpr const char* kPutBody = R"({"key":"YQ=="})";

void add_common_name(const SelfSigned& files) {
  using File = std::unique_ptr<BIO, decltype(&BIO_free)>;
  const auto open = [](const std::string& path, const char* mode) {
    return File(BIO_new_file(path.c_str(), mode), BIO_free);
  };
  const std::unique_ptr<X509, decltype(&X509_free)> certificate(
      PEM_read_bio_X509(open(files.cert_file, "r").get(), nullptr, nullptr, nullptr), X509_free);
  const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key(
      PEM_read_bio_PrivateKey(open(files.key_file, "r").get(), nullptr, nullptr, nullptr), EVP_PKEY_free);
  X509_NAME* const name = X509_get_subject_name(certificate.get());
  X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_ASC, reinterpret_cast<const unsigned char*>("alice"), -1, -1, 0);
  X509_set_issuer_name(certificate.get(), name);
  X509_sign(certificate.get(), key.get(), EVP_sha256());
  ASSERT_EQ(PEM_write_bio_X509(open(files.cert_file, "w").get(), certificate.get()), 1);
}

class AccessTest : public test::ServerTest {
 protected:
  test::Response put_from(const std::string& origin) {
    return post("/v3/kv/put", kPutBody, "Origin: " + origin + "\r\n");
  }
  test::Response version_of(const std::string& host) {
    return ask("GET /version HTTP/1.1\r\nHost: " + host + "\r\n\r\n");
  }
};

TEST_F(AccessTest, AnAsteriskAllowsEveryOriginAndHost) {
  start({.cors_origins = {"http://a", "*"}, .host_whitelist = {"a", "*"}});
  const test::Response response = put_from("http://b");
  EXPECT_EQ(response.status, 200);
  EXPECT_EQ(response.header("Access-Control-Allow-Origin"), "*");
  EXPECT_EQ(response.header("Access-Control-Allow-Methods"), "POST, GET, OPTIONS, PUT, DELETE");
  EXPECT_EQ(response.header("Access-Control-Allow-Headers"), "accept, content-type, authorization");
}

TEST_F(AccessTest, EveryKindOfResponseNamesTheListedOrigin) {
  start({.cors_origins = {"http://a", "https://App.example:8443/"}});
  const std::string origin = "https://app.example:8443";
  const std::string headers = " HTTP/1.1\r\nHost: x\r\nOrigin: " + origin + "\r\n";
  for (const auto& [request, status] : {std::pair{"POST /v3/kv/put", 200},
                                        {"POST /v3/lease/keepalive", 200},
                                        {"OPTIONS /v3/kv/put", 200},
                                        {"GET /version", 200},
                                        {"GET //version", 307},
                                        {"POST /v3/unknown", 404}}) {
    const test::Response response = ask(request + headers + "Content-Length: 14\r\n\r\n" + kPutBody);
    EXPECT_EQ(response.status, status) << request;
    EXPECT_EQ(response.header("Access-Control-Allow-Origin"), origin) << request;
    EXPECT_EQ(response.header("Vary"), "Origin") << request;
  }
}

TEST_F(AccessTest, ARequestFromAnotherOriginIsNotExecuted) {
  start({.cors_origins = {"http://a"}});
  for (const char* origin : {"http://b", "https://a", "http://a:81", "http://a.example", "null", "*", "http://test"}) {
    const test::Response response = put_from(origin);
    EXPECT_EQ(response.status, 403) << origin;
    EXPECT_THAT(response.head, testing::Not(testing::HasSubstr("Access-Control")));
  }
  const test::Response preflight = ask("OPTIONS /v3/kv/put HTTP/1.1\r\nHost: x\r\nOrigin: http://b\r\n\r\n");
  EXPECT_EQ(preflight.status, 403);
  EXPECT_THAT(preflight.head, testing::Not(testing::HasSubstr("Access-Control")));
  EXPECT_EQ(post("/v3/kv/put", kPutBody).body, R"({"header":{"revision":"1"}})");
}

TEST_F(AccessTest, TheOriginDoesNotCarryOverToTheNextRequest) {
  start({.cors_origins = {"http://a"}});
  test::Client client(url_);
  client.post("/v3/kv/put", kPutBody, "Origin: http://b\r\n");
  client.post("/v3/kv/put", kPutBody);
  EXPECT_EQ(client.response().value_or(test::Response()).status, 403);
  const test::Response second = client.response().value_or(test::Response());
  EXPECT_EQ(second.status, 200);
  EXPECT_EQ(second.header("Access-Control-Allow-Origin"), "");
}

TEST_F(AccessTest, OnlyListedHostsAreServedWithoutTls) {
  start({.host_whitelist = {"etcd.example", "::1", "10.0.0.1"}});
  for (const char* host : {"etcd.example", "ETCD.example:2379", "[::1]:2379", "[::1]", "10.0.0.1:1"}) {
    EXPECT_EQ(version_of(host).status, 200) << host;
  }
  for (const char* host : {"", "localhost", "etcd.example.org", "10.0.0.11", "[::2]:2379", "*"}) {
    EXPECT_EQ(version_of(host).status, 421) << host;
  }
  EXPECT_EQ(ask("GET /version HTTP/1.0\r\n\r\n").status, 421);
  EXPECT_EQ(version_of("other:2379").body, R"(
etcd received your request, but the Host header was unrecognized.

To fix this, choose one of the following options:
- Enable TLS, then any HTTPS request will be allowed.
- Add the hostname you want to use to the whitelist in settings.
  - e.g. etcd --host-whitelist "other"

This requirement has been added to help prevent "DNS Rebinding" attacks (CVE-2018-5702).

)");
}

TEST_F(AccessTest, TlsServesAnyHostAndLendsTheCertificateOnlyToListedOrigins) {
  ASSERT_NE(std::signal(SIGPIPE, SIG_IGN), SIG_ERR);  // for OpenSSL's client
  std::string directory = std::filesystem::temp_directory_path() / "access_test.XXXXXX";
  ASSERT_NE(mkdtemp(directory.data()), nullptr);
  const auto files = self_signed(directory + "/both", {"127.0.0.1"}, 1).value();
  add_common_name(files);
  ServerOptions options{.cors_origins = {"*", "https://listed"}, .host_whitelist = {"etcd.example"}};
  options.tls.cert_file = options.tls.trusted_ca_file = files.cert_file;
  options.tls.key_file = files.key_file;
  options.tls.client_cert_auth = true;
  start(std::move(options), {"https://127.0.0.1:0"});

  const std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)> context(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
  SSL_CTX_use_certificate_chain_file(context.get(), files.cert_file.c_str());
  SSL_CTX_use_PrivateKey_file(context.get(), files.key_file.c_str(), SSL_FILETYPE_PEM);
  const auto has_name = [&](const std::string& headers) {
    const test::Client socket("http" + url_.substr(url_.find("://")));
    const std::unique_ptr<SSL, decltype(&SSL_free)> ssl(SSL_new(context.get()), SSL_free);
    SSL_set_fd(ssl.get(), socket.socket());
    EXPECT_EQ(SSL_connect(ssl.get()), 1);
    const std::string request = "POST /v3/kv/txn HTTP/1.1\r\nHost: other\r\n" + headers + "Content-Length: 2\r\n\r\n{}";
    SSL_write(ssl.get(), request.data(), static_cast<int>(request.size()));
    return !service_.take_txn().info.peer->certificate_name.empty();
  };
  EXPECT_TRUE(has_name(""));
  EXPECT_TRUE(has_name("Origin: https://listed\r\n"));
  EXPECT_FALSE(has_name("Origin: https://other\r\n"));
  EXPECT_FALSE(has_name("Origin: https://unlisted\r\n"));
  EXPECT_FALSE(has_name("Origin: null\r\n"));
  std::filesystem::remove_all(directory);
}

}  // namespace
}  // namespace http
