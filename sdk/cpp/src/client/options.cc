#include <cstdlib>
#include <string_view>
#include <utility>

#include "conclave/client.h"

namespace conclave {
inline namespace v1 {

namespace {

constexpr const char* kUsualEndpoint = "http://127.0.0.1:2379";

std::string_view variable(const char* name) {
  const char* value = std::getenv(name);
  return value != nullptr ? value : "";
}

}  // namespace

Result<ClientOptions> ClientOptions::from_environment() {
  ClientOptions options;
  std::string_view rest = variable("CONCLAVE_ENDPOINTS");
  if (rest.empty()) rest = kUsualEndpoint;
  while (true) {
    const std::size_t comma = rest.find(',');
    options.endpoints.emplace_back(rest.substr(0, comma));
    if (comma == std::string_view::npos) break;
    rest.remove_prefix(comma + 1);
  }
  options.key_prefix = variable("CONCLAVE_KEY_PREFIX");
  options.tls.ca_file = variable("CONCLAVE_CA_FILE");
  options.tls.cert_file = variable("CONCLAVE_CERT_FILE");
  options.tls.key_file = variable("CONCLAVE_KEY_FILE");
  options.user = variable("CONCLAVE_USER");
  options.password_file = variable("CONCLAVE_PASSWORD_FILE");
  return options;
}

}  // namespace v1
}  // namespace conclave
