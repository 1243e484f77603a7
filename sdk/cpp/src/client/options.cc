#include <cstdlib>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/address.h"
#include "client/calls/proxy_reply.h"
#include "client/members/endpoint_urls.h"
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

// The server reads CONCLAVE_<name> and ETCD_<name> as its own flag, so the SDK has CONCLAVE_SDK_<name>.
std::string shared_variable(const std::string& name, std::vector<std::string>& warnings) {
  const std::string own_name = "CONCLAVE_SDK_" + name;
  const std::string shared_name = "CONCLAVE_" + name;
  const std::string etcd_name = "ETCD_" + name;
  const std::string_view own = variable(own_name.c_str());
  const std::string_view shared = variable(shared_name.c_str());
  const std::string_view etcd = variable(etcd_name.c_str());
  if (!own.empty() && !shared.empty() && own != shared)
    warnings.push_back(own_name + " and " + shared_name + " differ; the client uses " + own_name);
  if (own.empty() && !shared.empty() && !etcd.empty() && shared != etcd)
    warnings.push_back(shared_name + " also overrides " + etcd_name + " of a server in this environment; set " +
                       own_name + " instead");
  return std::string(own.empty() ? shared : own);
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
  options.tls.cert_file = shared_variable("CERT_FILE", options.environment_warnings);
  options.tls.key_file = shared_variable("KEY_FILE", options.environment_warnings);
  options.user = variable("CONCLAVE_USER");
  options.password_file = variable("CONCLAVE_PASSWORD_FILE");
  return options;
}

}  // namespace v1
}  // namespace conclave
