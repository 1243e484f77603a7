#include <cstdlib>
#include <string>
#include <string_view>
#include <utility>

#include "client/address.h"
#include "client/calls/proxy_reply.h"
#include "client/members/endpoint_urls.h"
#include "codec/utf8.h"
#include "conclave/client.h"

namespace conclave {
inline namespace v1 {

namespace {

constexpr const char* kUsualEndpoint = "http://127.0.0.1:2379";

std::string_view variable(const char* name) {
  const char* value = std::getenv(name);
  return value != nullptr ? value : "";
}

Result<bool> flag_variable(const char* name) {
  const std::string value = internal::ascii_lowercase(internal::strip_padding(variable(name)));
  if (value == "true" || value == "1" || value == "yes" || value == "on") return true;
  if (value.empty() || value == "false" || value == "0" || value == "no" || value == "off") return false;
  return fail(Code::kInvalidArgument,
              std::string(name) + ": '" + internal::printable_excerpt(variable(name)) + "' is neither true nor false");
}

}  // namespace

Result<ClientOptions> ClientOptions::from_environment() {
  ClientOptions options;
  const std::string_view endpoints = internal::strip_padding(variable("CONCLAVE_ENDPOINTS"));
  options.endpoints = internal::split_endpoint_list(endpoints.empty() ? kUsualEndpoint : endpoints);
  const auto follow_members = flag_variable("CONCLAVE_FOLLOW_MEMBERS");
  if (!follow_members) return fail(follow_members.error());
  options.follow_members = *follow_members;
  const auto quiet = flag_variable("CONCLAVE_SDK_QUIET");
  if (!quiet) return fail(quiet.error());
  options.quiet = *quiet;
  options.key_prefix = variable("CONCLAVE_KEY_PREFIX");
  options.tls.ca_file = variable("CONCLAVE_CA_FILE");
  options.tls.cert_file = variable("CONCLAVE_SDK_CERT_FILE");
  options.tls.key_file = variable("CONCLAVE_SDK_KEY_FILE");
  options.user = variable("CONCLAVE_USER");
  options.password_file = variable("CONCLAVE_PASSWORD_FILE");
  return options;
}

}  // namespace v1
}  // namespace conclave
