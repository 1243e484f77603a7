#include "probe/authorities.h"

#include <openssl/err.h>
#include <openssl/x509_vfy.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <fstream>
#include <memory>
#include <stdexcept>
#include <system_error>

#include "probe/system_authorities.h"

namespace probe {
namespace {

// One malformed certificate would make libcurl refuse the whole bundle.
bool has_only_valid_certificates(const char* file) {
  const std::unique_ptr<X509_STORE, decltype(&X509_STORE_free)> store(X509_STORE_new(), X509_STORE_free);
  const bool loaded = store && X509_STORE_load_locations(store.get(), file, nullptr) == 1;
  ERR_clear_error();
  return loaded;
}

}  // namespace

Authorities::Authorities(const std::string& file) {
  const char* const added = file.empty() ? std::getenv("SSL_CERT_FILE") : file.c_str();
  if (added == nullptr || !has_only_valid_certificates(added)) {
    if (file.empty()) return;
    throw std::invalid_argument("cannot read PEM certificates from \"" + file + "\"");
  }
  descriptor_ = ::memfd_create("authorities", MFD_CLOEXEC);
  path_ = "/proc/self/fd/" + std::to_string(descriptor_);
  std::ofstream copy(path_);
  for (const char* source : {added, system_bundle()}) {
    if (std::ifstream input(source != nullptr ? source : ""); input.peek() != EOF) copy << input.rdbuf() << '\n';
  }
  if (copy.flush()) return;
  const int error = errno;
  ::close(descriptor_);
  throw std::system_error(error, std::generic_category(), "cannot copy the certificate authorities");
}

Authorities::~Authorities() {
  if (descriptor_ >= 0) ::close(descriptor_);
}

const char* Authorities::bundle() const { return path_.empty() ? system_bundle() : path_.c_str(); }

}  // namespace probe
