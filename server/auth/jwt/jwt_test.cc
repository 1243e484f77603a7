#include "auth/jwt/jwt.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/hmac.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>

#include <algorithm>
#include <array>
#include <map>
#include <thread>
#include <vector>

namespace auth {
namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;

constexpr std::chrono::seconds kNow{1'800'000'000};

template <class Write>
std::string pem(const Write& write) {
  const std::unique_ptr<BIO, decltype(&BIO_free)> out(BIO_new(BIO_s_mem()), BIO_free);
  EXPECT_EQ(write(out.get()), 1);
  std::string text(BIO_ctrl_pending(out.get()), '\0');
  BIO_read(out.get(), text.data(), static_cast<int>(text.size()));
  return text;
}

void add_key_files(std::map<std::string, Bytes>& files, const std::string& name, EVP_PKEY* key) {
  files[name] =
      pem([&](BIO* out) { return PEM_write_bio_PrivateKey(out, key, nullptr, nullptr, 0, nullptr, nullptr); });
  files[name + ".pub"] = pem([&](BIO* out) { return PEM_write_bio_PUBKEY(out, key); });
  files[name + ".encrypted"] = pem([&](BIO* out) {
    std::string passphrase = "passphrase";
    return PEM_write_bio_PrivateKey(out, key, EVP_aes_128_cbc(), nullptr, 0, nullptr, passphrase.data());
  });
  const std::unique_ptr<X509, decltype(&X509_free)> certificate(X509_new(), X509_free);
  X509_set_pubkey(certificate.get(), key);
  X509_gmtime_adj(X509_getm_notBefore(certificate.get()), 0);
  X509_gmtime_adj(X509_getm_notAfter(certificate.get()), 60);
  X509_sign(certificate.get(), key, EVP_sha256());
  files[name + ".crt"] = pem([&](BIO* out) { return PEM_write_bio_X509(out, certificate.get()); });
  EVP_PKEY_free(key);
}

const std::map<std::string, Bytes>& key_files() {
  static const auto generated = [] {
    std::map<std::string, Bytes> files{{"secret", "a shared secret"}, {"empty", ""}};
    add_key_files(files, "rsa", EVP_RSA_gen(2048));
    add_key_files(files, "p256", EVP_EC_gen("P-256"));
    add_key_files(files, "other", EVP_EC_gen("P-256"));
    add_key_files(files, "p384", EVP_EC_gen("P-384"));
    add_key_files(files, "p521", EVP_EC_gen("P-521"));
    for (const std::string name : {"p256", "p256.pub"}) {
      std::string& windows = files[name + ".windows"] = "\xEF\xBB\xBF";
      for (const char c : files[name]) windows += c == '\n' ? std::string("\r\n") : std::string(1, c);
    }
    return files;
  }();
  return generated;
}

Result<std::unique_ptr<Jwt>> create(const std::string& options) {
  const auto read_file = [](const std::string& path) -> Result<Bytes> {
    if (!key_files().contains(path)) return fail(Code::kNotFound, "no such file");
    return key_files().at(path);
  };
  const auto parse_duration = [](std::string_view text) -> std::optional<std::chrono::nanoseconds> {
    if (text == "90s") return 90s;
    if (text == "0") return 0s;
    return std::nullopt;
  };
  return Jwt::create(options, read_file, parse_duration);
}

std::unique_ptr<Jwt> must_create(const std::string& options) {
  auto jwt = create(options);
  if (!jwt) throw std::runtime_error(options + ": " + jwt.error().message);
  return std::move(*jwt);
}

std::string base64url(std::string_view bytes) {
  std::string text((bytes.size() / 3 + 2) * 4, '\0');
  text.resize(EVP_EncodeBlock(reinterpret_cast<unsigned char*>(text.data()),
                              reinterpret_cast<const unsigned char*>(bytes.data()), static_cast<int>(bytes.size())));
  std::erase(text, '=');
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  return text;
}

// Builds an HS256 signature without libjwt, whatever algorithm the header names.
std::string hmac_token(const std::string& claims, const std::string& key = "secret", const std::string& alg = "HS256") {
  const std::string text = base64url(R"({"alg":")" + alg + R"(","typ":"JWT"})") + "." + base64url(claims);
  const Bytes& secret = key_files().at(key);
  std::array<unsigned char, 32> mac{};
  HMAC(EVP_sha256(), secret.data(), static_cast<int>(secret.size()),
       reinterpret_cast<const unsigned char*>(text.data()), text.size(), mac.data(), nullptr);
  return text + "." + base64url({reinterpret_cast<const char*>(mac.data()), mac.size()});
}

constexpr const char* kClaims = R"({"exp":1800000300,"revision":7,"username":"alice"})";

TEST(Jwt, WritesEtcdsClaimsWithItsDefaultTtl) {
  const auto jwt = must_create("jwt,sign-method=HS256,priv-key=secret");
  EXPECT_EQ(jwt->sign({.user = "alice", .revision = 7}, kNow).value(), hmac_token(kClaims));
}

TEST(Jwt, EveryMethodVerifiesItsTokensUntilTheyExpire) {
  for (const std::string options :
       {"RS256,priv-key=rsa,pub-key=rsa.pub", "RS384,priv-key=rsa", "RS512,priv-key=rsa,pub-key=rsa.crt",
        "ES256,priv-key=p256", "ES384,priv-key=p384", "ES512,priv-key=p521", "HS256,priv-key=secret",
        "HS384,priv-key=secret", "HS512,priv-key=secret",
        " es256 , priv-key = p256.windows,pub-key=p256.pub.windows,"}) {
    SCOPED_TRACE(options);
    const auto jwt = must_create("jwt,ttl=90s,sign-method=" + options);
    const std::string token = jwt->sign({.user = "zoë \"z\"", .revision = 1ULL << 60}, kNow).value();
    const auto verified = jwt->verify(token, kNow + 89s).value_or(Jwt::Verified());
    EXPECT_EQ(verified.claims.user, "zoë \"z\"");
    EXPECT_EQ(verified.claims.revision, 1ULL << 60);
    EXPECT_EQ(verified.expires_at, kNow + 90s);
    EXPECT_FALSE(jwt->verify(token, kNow + 90s));
  }
}

TEST(Jwt, APublicKeyVerifiesButDoesNotSign) {
  const auto token = must_create("jwt,sign-method=ES256,priv-key=p256")->sign({.user = "alice"}, kNow).value();
  const auto verifier = must_create("jwt,sign-method=ES256,pub-key=p256.crt");
  EXPECT_TRUE(verifier->verify(token, kNow));
  EXPECT_THAT(verifier->sign({.user = "alice"}, kNow).error().message, HasSubstr("only a public key"));
  EXPECT_FALSE(must_create("jwt,sign-method=ES256,pub-key=other.pub")->verify(token, kNow));
  EXPECT_EQ(ERR_peek_error(), 0U);
}

TEST(Jwt, AcceptsOnlyTheConfiguredAlgorithm) {
  const auto jwt = must_create("jwt,sign-method=RS256,priv-key=rsa");
  for (const char* alg : {"HS256", "RS256", "ES256", "PS256", "EdDSA", "none", ""}) {
    const std::string token = hmac_token(kClaims, "rsa.pub", alg);
    EXPECT_FALSE(jwt->verify(token, kNow)) << alg;
    EXPECT_FALSE(jwt->verify(token.substr(0, token.rfind('.') + 1), kNow)) << alg;
  }
  const auto other = must_create("jwt,sign-method=RS512,priv-key=rsa")->sign({.user = "alice"}, kNow).value();
  EXPECT_FALSE(jwt->verify(other, kNow));
}

TEST(Jwt, RejectsAlteredAndTruncatedTokens) {
  for (const std::string options : {"RS256,priv-key=rsa", "ES256,priv-key=p256", "HS256,priv-key=secret"}) {
    const auto jwt = must_create("jwt,sign-method=" + options);
    const std::string token = jwt->sign({.user = "alice"}, kNow).value();
    for (size_t at = 0; at + 1 < token.size(); at += 5) {
      std::string altered = token;
      altered[at] = altered[at] == 'A' ? 'B' : 'A';
      EXPECT_FALSE(jwt->verify(altered, kNow)) << altered;
      EXPECT_FALSE(jwt->verify(token.substr(0, at), kNow)) << at;
    }
    for (const char suffix : {'\0', '.', '=', ' ', '!'}) EXPECT_FALSE(jwt->verify(token + suffix, kNow)) << options;
  }
}

TEST(Jwt, RejectsMissingAndMistypedClaims) {
  const auto jwt = must_create("jwt,sign-method=HS256,priv-key=secret");
  EXPECT_TRUE(jwt->verify(hmac_token(R"({"exp":1800000300.5,"nbf":1800000000,"revision":7,"username":"a"})"), kNow));
  for (const char* claims : {
           R"({"revision":7,"username":"a"})",
           R"({"exp":1800000300,"username":"a"})",
           R"({"exp":1800000300,"revision":7})",
           R"({"exp":"1800000300","revision":7,"username":"a"})",
           R"({"exp":1800000300,"revision":"7","username":"a"})",
           R"({"exp":1800000300,"revision":null,"username":"a"})",
           R"({"exp":1800000300,"revision":-1,"username":"a"})",
           R"({"exp":1800000300,"revision":7,"username":5})",
           R"({"exp":1800000300,"revision":7,"username":""})",
           R"({"exp":1800000300,"revision":7,"username":"root\u0000x"})",
           R"({"exp":1800000300,"nbf":1800000001,"revision":7,"username":"a"})",
           R"({"exp":1800000300,"nbf":true,"revision":7,"username":"a"})",
           "[]",
           "",
       }) {
    EXPECT_FALSE(jwt->verify(hmac_token(claims), kNow)) << claims;
  }
  const std::string long_name(kJwtBytesMax, 'a');
  EXPECT_FALSE(jwt->verify(hmac_token(R"({"exp":1800000300,"revision":7,"username":")" + long_name + "\"}"), kNow));
  for (const std::string& user : {long_name, std::string("root\0x", 6), std::string("\xff"), std::string()}) {
    EXPECT_EQ(jwt->sign({.user = user}, kNow).error().code, Code::kInvalidArgument);
  }
}

TEST(Jwt, RefusesBadOptionsByName) {
  const std::map<std::string, std::string> cases = {
      {"simple", "cannot use token type \"simple\""},
      {"jwt,priv-key=rsa", "sign-method is missing"},
      {"jwt,sign-method=PS256,priv-key=rsa", "\"PS256\" is not supported; use one of RS256"},
      {"jwt,sign-method=EdDSA,priv-key=rsa", "is not supported"},
      {"jwt,sign-method=none", "\"none\" is not supported"},
      {"jwt,sign-method=RS256", "no key is given"},
      {"jwt,sign-method=RS256,key=rsa", "unknown option \"key\""},
      {"jwt,sign-method=RS256,priv-key", "priv-key has no value"},
      {"jwt,ttl=90s,ttl=90s", "ttl is given twice"},
      {"jwt,ttl=soon", "ttl \"soon\""},
      {"jwt,ttl=0", "ttl \"0\""},
      {"jwt,sign-method=RS256,priv-key=gone", "cannot read priv-key: no such file"},
      {"jwt,sign-method=RS256,priv-key=rsa.pub", "priv-key rsa.pub is not an unencrypted private key"},
      {"jwt,sign-method=RS256,priv-key=rsa.encrypted", "is not an unencrypted private key"},
      {"jwt,sign-method=RS256,pub-key=secret", "pub-key secret is not a public key"},
      {"jwt,sign-method=RS256,priv-key=p256", "needs an RSA key"},
      {"jwt,sign-method=ES256,pub-key=p384.pub", "needs an EC key on curve P-256"},
      {"jwt,sign-method=ES256,priv-key=p256,pub-key=other.pub", "pub-key other.pub does not match priv-key p256"},
      {"jwt,sign-method=HS256,pub-key=secret", "needs priv-key"},
      {"jwt,sign-method=HS256,priv-key=empty", "key file empty is empty"},
  };
  for (const auto& [options, message] : cases) {
    const auto jwt = create(options);
    ASSERT_FALSE(jwt) << options;
    EXPECT_THAT(jwt.error().message, HasSubstr(message));
  }
}

TEST(Jwt, ThreadsShareOneInstance) {
  const auto jwt = must_create("jwt,sign-method=ES256,priv-key=p256");
  std::vector<std::jthread> threads(4);
  for (auto& thread : threads) {
    thread = std::jthread([&] {
      for (int i = 0; i < 20; ++i) EXPECT_TRUE(jwt->verify(jwt->sign({.user = "alice"}, kNow).value(), kNow));
    });
  }
}

}  // namespace
}  // namespace auth
