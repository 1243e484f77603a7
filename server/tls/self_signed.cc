// The certificate of --auto-tls.
#include <fcntl.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <memory>

#include "base/log.h"
#include "tls/certificate.h"
#include "tls/pem.h"
#include "tls/tls_context.h"

namespace http {
namespace {

constexpr int64_t kDaySeconds = 86'400;

template <class T>
using Owned = std::unique_ptr<T, void (*)(T*)>;

// Makes the creation, renaming or removal of `path` durable.
Status sync_parent(const std::string& path) {
  const size_t slash = path.rfind('/');
  const std::string parent = slash == std::string::npos ? "." : path.substr(0, slash + 1);
  const int directory = ::open(parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  const int error = directory >= 0 && ::fsync(directory) == 0 ? 0 : errno;
  if (directory >= 0) ::close(directory);
  if (error != 0) return fail(Code::kUnavailable, parent + ": cannot be synced: " + std::strerror(error));
  return {};
}

// A power failure can leave an unsynced file empty.
bool has_content(const std::string& path) {
  struct stat status {};
  return ::access(path.c_str(), R_OK) == 0 && ::stat(path.c_str(), &status) == 0 && status.st_size > 0;
}

Status make_folder(const std::string& path) {
  for (size_t slash = path.find('/', 1);; slash = path.find('/', slash + 1)) {
    const std::string folder = path.substr(0, slash);
    if (::mkdir(folder.c_str(), 0700) == 0) {
      TRY(sync_parent(folder));
    } else if (errno != EEXIST) {
      return fail(Code::kUnavailable, folder + ": cannot be created: " + std::strerror(errno));
    }
    if (slash == std::string::npos) return {};
  }
}

// `write` fills it; it is there as a whole or not at all.
template <class Write>
Status write_file(const std::string& path, mode_t mode, Write write) {
  const std::string draft = path + ".tmp";
  ::unlink(draft.c_str());
  const int descriptor = ::open(draft.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
  const Owned<BIO> file(descriptor < 0 ? nullptr : BIO_new_fd(descriptor, BIO_CLOSE), BIO_free_all);
  if (file == nullptr || ::fchmod(descriptor, mode) != 0 || write(file.get()) != 1 || ::fsync(descriptor) != 0 ||
      ::rename(draft.c_str(), path.c_str()) != 0) {
    return fail(Code::kUnavailable, path + ": cannot be written: " + std::strerror(errno));
  }
  return sync_parent(path);
}

void add_extension(X509* certificate, int id, const std::string& value) {
  X509V3_CTX context{};
  X509V3_set_ctx(&context, certificate, certificate, nullptr, nullptr, 0);
  const Owned<X509_EXTENSION> extension(X509V3_EXT_nconf_nid(nullptr, &context, id, value.c_str()),
                                        X509_EXTENSION_free);
  if (extension != nullptr) X509_add_ext(certificate, extension.get(), -1);
}

std::string names_of(const std::vector<std::string>& hosts) {
  std::string names;
  for (const std::string& host : hosts) {
    names += (names.empty() ? "" : ",") + std::string(is_ip_address(host) ? "IP:" : "DNS:") + host;
  }
  return names;
}

// False for a file that cannot be read or parsed, which Tls reports.
bool expires_within_a_day(const std::string& cert_file) {
  const auto chain = parse_certificates(read_tls_file(cert_file).value_or(""));
  int days = 0;
  return chain && ASN1_TIME_diff(&days, nullptr, nullptr, X509_get0_notAfter(chain->front().get())) == 1 && days < 1;
}

Result<PrivateKey> load_or_generate_key(const SelfSigned& files) {
  if (has_content(files.key_file) && has_content(files.cert_file)) {
    auto key = parse_private_key(read_tls_file(files.key_file).value_or(""));
    if (!key) key.error().message.insert(0, files.key_file + ": ");
    return key;
  }
  // A crash must not leave the old certificate beside the new key.
  if (::unlink(files.cert_file.c_str()) == 0) TRY(sync_parent(files.cert_file));
  const PrivateKey key(EVP_EC_gen("P-256"), EVP_PKEY_free);
  if (key == nullptr) return fail(Code::kInternal, "--auto-tls: cannot generate a key");
  TRY(write_file(files.key_file, 0600, [&](BIO* file) {
    return PEM_write_bio_PrivateKey(file, key.get(), nullptr, nullptr, 0, nullptr, nullptr);
  }));
  return key;
}

}  // namespace

Result<SelfSigned> self_signed(const std::string& folder, const std::vector<std::string>& hosts, int years) {
  static Mutex files_mutex;  // the client port and the metrics port renew the same files
  MutexLock lock(files_mutex);
  SelfSigned made{folder + "/cert.pem", folder + "/key.pem"};
  if (has_content(made.cert_file) && has_content(made.key_file) && !expires_within_a_day(made.cert_file)) return made;
  TRY(make_folder(folder));
  TRY_ASSIGN(const PrivateKey key, load_or_generate_key(made));
  const Owned<X509> certificate(X509_new(), X509_free);
  uint64_t serial = 0;
  if (certificate == nullptr || RAND_bytes(reinterpret_cast<unsigned char*>(&serial), sizeof(serial)) != 1) {
    return fail(Code::kInternal, "--auto-tls: cannot generate a certificate");
  }
  X509* const x509 = certificate.get();
  X509_set_version(x509, X509_VERSION_3);
  ASN1_INTEGER_set_uint64(X509_get_serialNumber(x509), serial >> 1);
  X509_gmtime_adj(X509_getm_notBefore(x509), -kDaySeconds);  // for clients whose clocks are behind
  X509_time_adj_ex(X509_getm_notAfter(x509), 365 * years, 0, nullptr);
  X509_NAME* const name = X509_get_subject_name(x509);
  constexpr unsigned char kOrganization[] = "conclave";
  X509_NAME_add_entry_by_txt(name, "O", MBSTRING_ASC, kOrganization, sizeof(kOrganization) - 1, -1, 0);
  X509_set_issuer_name(x509, name);
  X509_set_pubkey(x509, key.get());
  add_extension(x509, NID_basic_constraints, "critical,CA:TRUE");  // so that clients can take it as their CA
  add_extension(x509, NID_key_usage, "critical,digitalSignature,keyCertSign");
  add_extension(x509, NID_ext_key_usage, "serverAuth,clientAuth");
  add_extension(x509, NID_subject_alt_name, names_of(hosts));
  if (X509_sign(x509, key.get(), EVP_sha256()) == 0) {
    return fail(Code::kInternal, "--auto-tls: the certificate could not be signed");
  }
  TRY(write_file(made.cert_file, 0644, [&](BIO* file) { return PEM_write_bio_X509(file, x509); }));
  log_info(
      "generated a self-signed certificate: connections are encrypted, but the remote side cannot verify this member's "
      "identity",
      {{"cert_file", made.cert_file}, {"days", 365 * years}});
  return made;
}

}  // namespace http
