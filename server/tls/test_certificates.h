// Issues certificates and CRLs into a temporary directory. Test code only.
#pragma once

#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <optional>
#include <string>
#include <vector>

#include "base/check.h"
#include "tls/pem.h"

namespace http::test {

struct Issued {
  Certificate certificate = {};
  PrivateKey key = {};
  std::string pem = {};
  std::string cert_file = {};
  std::string key_file = {};
};

struct CertificateRequest {
  std::string name = "test";  // the CN, in UTF-8
  std::string alternative_names = "IP:127.0.0.1";
  std::string usage = "serverAuth,clientAuth";
  std::chrono::seconds lifetime = std::chrono::hours(24);
  bool authority = false;
  bool rsa = false;
};

class Pki {
 public:
  Pki() { CHECK(::mkdtemp(directory_.data()) != nullptr); }
  ~Pki() { std::filesystem::remove_all(directory_); }
  Pki(const Pki&) = delete;
  Pki& operator=(const Pki&) = delete;

  const std::string& directory() const { return directory_; }

  // Replaces the file atomically.
  static void replace(const std::string& path, const std::string& content) {
    std::ofstream(path + ".new", std::ios::binary) << content;
    std::filesystem::rename(path + ".new", path);
  }
  static void replace(const Issued& files, const Issued& by) {
    replace(files.key_file, read_tls_file(by.key_file).value());
    replace(files.cert_file, by.pem);
  }
  std::string file(const std::string& content) {
    std::string path = directory_ + "/" + std::to_string(++serial_);
    replace(path, content);
    return path;
  }

  Issued authority(const std::string& name, const Issued* issuer = nullptr) {
    return issue({.name = name, .alternative_names = "", .usage = "", .authority = true}, issuer);
  }

  // Self-signed without an issuer.
  Issued issue(const CertificateRequest& request, const Issued* issuer) {
    constexpr unsigned kRsaBits = 2048;
    Issued made{.certificate = {X509_new(), X509_free},
                .key = {request.rsa ? EVP_RSA_gen(kRsaBits) : EVP_EC_gen("P-256"), EVP_PKEY_free}};
    const Issued& signer = issuer != nullptr ? *issuer : made;
    X509* const x509 = made.certificate.get();
    X509_set_version(x509, X509_VERSION_3);
    ASN1_INTEGER_set(X509_get_serialNumber(x509), ++serial_);
    X509_gmtime_adj(X509_getm_notBefore(x509), -std::chrono::seconds(std::chrono::hours(1)).count());
    X509_gmtime_adj(X509_getm_notAfter(x509), request.lifetime.count());
    X509_NAME_add_entry_by_txt(X509_get_subject_name(x509), "CN", V_ASN1_UTF8STRING,
                               reinterpret_cast<const unsigned char*>(request.name.data()),
                               static_cast<int>(request.name.size()), -1, 0);
    X509_set_issuer_name(x509, X509_get_subject_name(signer.certificate.get()));
    X509_set_pubkey(x509, made.key.get());
    extend(x509, NID_basic_constraints, request.authority ? "critical,CA:TRUE" : "CA:FALSE");
    extend(x509, NID_ext_key_usage, request.usage);
    extend(x509, NID_subject_alt_name, request.alternative_names);
    CHECK(X509_sign(x509, signer.key.get(), EVP_sha256()) > 0);
    made.pem = written([&](BIO* out) { PEM_write_bio_X509(out, x509); });
    made.cert_file = file(made.pem);
    made.key_file = file(written(
        [&](BIO* out) { PEM_write_bio_PrivateKey(out, made.key.get(), nullptr, nullptr, 0, nullptr, nullptr); }));
    return made;
  }

  // Returns the content of a CRL.
  static std::string revoke(const Issued& issuer, const std::vector<Issued>& revoked, bool der = false) {
    const std::shared_ptr<X509_CRL> list(X509_CRL_new(), X509_CRL_free);
    X509* const signer = issuer.certificate.get();
    X509_CRL_set_version(list.get(), X509_CRL_VERSION_2);
    X509_CRL_set_issuer_name(list.get(), X509_get_subject_name(signer));
    X509_CRL_set1_lastUpdate(list.get(), X509_get0_notBefore(signer));
    X509_CRL_set1_nextUpdate(list.get(), X509_get0_notAfter(signer));
    for (const Issued& one : revoked) {
      X509_REVOKED* const entry = X509_REVOKED_new();
      X509_REVOKED_set_serialNumber(entry, X509_get_serialNumber(one.certificate.get()));
      X509_REVOKED_set_revocationDate(entry, X509_getm_notBefore(signer));
      X509_CRL_add0_revoked(list.get(), entry);
    }
    CHECK(X509_CRL_sign(list.get(), issuer.key.get(), EVP_sha256()) > 0);
    return written(
        [&](BIO* out) { der ? i2d_X509_CRL_bio(out, list.get()) : PEM_write_bio_X509_CRL(out, list.get()); });
  }

 private:
  template <class Write>
  static std::string written(Write write) {
    const std::shared_ptr<BIO> out(BIO_new(BIO_s_mem()), BIO_free);
    write(out.get());
    char* data = nullptr;
    const long size = BIO_get_mem_data(out.get(), &data);
    return {data, static_cast<size_t>(size)};
  }

  static void extend(X509* certificate, int id, const std::string& value) {
    if (value.empty()) return;
    X509_EXTENSION* const extension = X509V3_EXT_nconf_nid(nullptr, nullptr, id, value.c_str());
    CHECK(extension != nullptr, value);
    X509_add_ext(certificate, extension, -1);
    X509_EXTENSION_free(extension);
  }

  std::string directory_ = (std::filesystem::temp_directory_path() / "conclave-pki-XXXXXX").string();
  long serial_ = 0;
};

}  // namespace http::test
