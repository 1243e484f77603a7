// Parsing and reloading of TLS files.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <openssl/ssl.h>
#include <sys/fsuid.h>
#include <unistd.h>

#include "tls/cipher_suites.h"
#include "tls/credentials.h"
#include "tls/test_certificates.h"
#include "tls/tls_context.h"

namespace http {
namespace {

using namespace std::chrono_literals;
using test::Issued;
using test::Pki;
using testing::HasSubstr;

std::string with_line_ends(const std::string& text, const std::string& end) {
  std::string out;
  for (const char c : text) out += c == '\n' ? end : std::string(1, c);
  return out;
}

class TlsFiles : public testing::Test {
 protected:
  std::shared_ptr<Tls> load() {
    return Tls::load({.cert_file = own.cert_file,
                      .key_file = own.key_file,
                      .trusted_ca_file = ca.cert_file,
                      .crl_file = crl_file,
                      .reload_period = 1h})
        .value();
  }
  static std::string active_name(const Tls& tls) {
    return common_name(*tls.credentials()->material().server.chain.at(0));
  }

  Pki pki;
  Issued ca = pki.authority("ca");
  Issued own = pki.issue({.name = "old", .lifetime = 1h}, &ca);
  std::string crl_file = pki.file(Pki::revoke(ca, {}));
};

TEST_F(TlsFiles, EditedAndConcatenatedBundlesKeepEveryCertificate) {
  const std::string both = own.pem + ca.pem;
  const std::string bom = "\xef\xbb\xbf";
  std::string utf16 = "\xff\xfe";
  for (const char c : both) utf16 += {c, '\0'};
  const std::vector<std::string> variants = {
      both,
      bom + own.pem + bom + ca.pem,
      utf16,
      with_line_ends(both, "\r\n"),
      with_line_ends(both, "\r"),
      with_line_ends(both, " \n\n    "),
      own.pem.substr(0, own.pem.size() - 1) + ca.pem.substr(0, ca.pem.size() - 1),
      "# comment\n" + own.pem + read_tls_file(own.key_file).value() + "Subject: ca\n" + ca.pem};
  for (const std::string& text : variants) {
    const auto chain = parse_certificates(text);
    ASSERT_TRUE(chain) << text << chain.error().message;
    ASSERT_EQ(chain->size(), 2U) << text;
    EXPECT_EQ(common_name(*chain->back()), "ca");
  }
}

TEST_F(TlsFiles, TruncatedFilesAreErrors) {
  EXPECT_THAT(parse_certificates(own.pem + ca.pem.substr(0, ca.pem.size() / 2)).error().message,
              HasSubstr("block 2 is damaged"));
  EXPECT_FALSE(parse_certificates(""));
  EXPECT_FALSE(parse_private_key(own.pem));
  const std::string der = Pki::revoke(ca, {own}, /*der=*/true);
  EXPECT_TRUE(parse_revocation_lists(der));
  EXPECT_FALSE(parse_revocation_lists(der.substr(0, der.size() - 1)));
  EXPECT_FALSE(parse_revocation_lists(der + der));
  EXPECT_EQ(parse_revocation_lists(Pki::revoke(ca, {}) + Pki::revoke(ca, {own})).value().size(), 2U);
}

TEST_F(TlsFiles, AKeyThatWasUnreadableIsTriedAgain) {
  using std::filesystem::perms;
  const auto tls = load();
  Pki::replace(own, pki.issue({.name = "new"}, &ca));
  std::filesystem::permissions(pki.directory(), perms::owner_all | perms::others_exec);
  std::filesystem::permissions(own.key_file, perms::none);
  constexpr uid_t kNobody = 65534;
  ::setfsuid(kNobody);  // root ignores permissions; affects only this thread
  tls->reload();
  ::setfsuid(::geteuid());
  EXPECT_TRUE(tls->reload_failing());
  EXPECT_EQ(active_name(*tls), "old");

  std::filesystem::permissions(own.key_file, perms::owner_read);
  tls->reload();
  EXPECT_FALSE(tls->reload_failing());
  EXPECT_EQ(active_name(*tls), "new");
}

TEST_F(TlsFiles, ABadFileKeepsItsOldVersionAndDoesNotBlockTheOthers) {
  const auto tls = load();
  tls->reload();
  EXPECT_EQ(tls->generation(), 0U);
  Pki::replace(own, pki.issue({.name = "expired", .lifetime = -1min}, &ca));
  Pki::replace(ca.cert_file, "rubbish");
  Pki::replace(crl_file, Pki::revoke(ca, {own}));
  tls->reload();
  EXPECT_TRUE(tls->reload_failing());
  EXPECT_EQ(active_name(*tls), "old");
  CertificateChain chain = {own.certificate};
  EXPECT_TRUE(tls->credentials()->verify(chain, TlsRole::kServer, "").value_or(CertificateRejection{}).revoked);

  std::filesystem::remove(crl_file);
  tls->reload();
  EXPECT_TRUE(tls->credentials()->verify(chain, TlsRole::kServer, "").value_or(CertificateRejection{}).revoked);
}

TEST_F(TlsFiles, ExpiryIsTheEarliestOfEachFile) {
  const auto end_of = [](const Issued& one) { return unix_seconds(*X509_get0_notAfter(one.certificate.get())); };
  const auto tls = load();
  EXPECT_EQ(tls->expiry().cert, end_of(own));
  EXPECT_EQ(tls->expiry().client_cert, std::nullopt);
  EXPECT_EQ(tls->expiry().ca, end_of(ca));
  EXPECT_EQ(tls->expiry().crl, end_of(ca));
  const Issued short_lived = pki.issue({.lifetime = 2h, .authority = true}, nullptr);
  Pki::replace(ca.cert_file, ca.pem + short_lived.pem);
  tls->reload();
  EXPECT_EQ(tls->expiry().ca, end_of(short_lived));
}

TEST(CipherSuites, TakeGoNames) {
  EXPECT_EQ(openssl_cipher_list(
                {"TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305", "TLS_AES_128_GCM_SHA256", "tls_rsa_with_aes_128_cbc_sha"}),
            "ECDHE-RSA-CHACHA20-POLY1305:AES128-SHA");
  for (const std::string name : {"AES128-SHA", "TLS_RSA_WITH_RC4_128_SHA", "TLS_RSA_WITH_NULL_SHA", "ALL"}) {
    EXPECT_THAT(openssl_cipher_list({name}).error().message, HasSubstr("unexpected TLS cipher suite \"" + name));
  }
  EXPECT_FALSE(Tls::load({.max_version = TlsVersion::k1_2, .cipher_suites = {"TLS_AES_128_GCM_SHA256"}}));
}

}  // namespace
}  // namespace http
