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
#include <string_view>
#include <system_error>

#include "probe/system_authorities.h"

namespace probe {
namespace {

// Empty if there is none. One malformed certificate would make libcurl refuse the whole bundle.
std::string problem_with(const std::string& file) {
  if (::access(file.c_str(), R_OK) != 0)
    return "cannot read \"" + file + "\": " + std::generic_category().message(errno);
  const std::unique_ptr<X509_STORE, decltype(&X509_STORE_free)> store(X509_STORE_new(), X509_STORE_free);
  const bool loaded = store && X509_STORE_load_locations(store.get(), file.c_str(), nullptr) == 1;
  ERR_clear_error();
  return loaded ? "" : "\"" + file + "\" must contain PEM certificates, and no malformed one";
}

std::string variable() {
  const char* const value = std::getenv("SSL_CERT_FILE");
  return value == nullptr || std::string_view(value) == "/dev/null" ? "" : value;
}

}  // namespace

std::string warning_about_ssl_cert_file() {
  const std::string problem = variable().empty() ? "" : problem_with(variable());
  return problem.empty() ? "" : "checks ignore SSL_CERT_FILE: " + problem;
}

Authorities::Authorities(const std::string& file) {
  const std::string added = file.empty() ? variable() : file;
  if (const std::string problem = problem_with(added); !problem.empty()) {
    if (file.empty()) return;
    throw std::invalid_argument(problem);
  }
  descriptor_ = serve::Descriptor(::memfd_create("authorities", MFD_CLOEXEC));
  path_ = "/proc/self/fd/" + std::to_string(descriptor_.get());
  std::ofstream copy(path_);
  for (const char* source : {added.c_str(), system_bundle()}) {
    if (std::ifstream input(source != nullptr ? source : ""); input.peek() != EOF) copy << input.rdbuf() << '\n';
  }
  if (!copy.flush()) throw std::system_error(errno, std::generic_category(), "cannot copy the certificate authorities");
}

const char* Authorities::bundle() const { return path_.empty() ? system_bundle() : path_.c_str(); }

}  // namespace probe
