#include "ctl/backup/s3_credentials.h"

#include <absl/time/time.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <sstream>
#include <utility>

#include "ctl/backup/name.h"
#include "ctl/cli/arguments.h"
#include "ctl/cli/input.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"

namespace ctl::backup {
namespace {

constexpr std::size_t kCredentialFileBytesMax = 1U << 20U;

using Profile = std::map<std::string, std::string>;

std::string variable(const char* name, const std::string& fallback = {}) {
  const char* value = std::getenv(name);
  return value == nullptr || trim(value).empty() ? fallback : std::string(trim(value));
}

S3Credentials validated(S3Credentials credentials, const std::string& origin) {
  if (credentials.access_key.empty() || credentials.secret_key.empty())
    throw Failure(Exit::kBadArguments, origin + " must set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
  if ((credentials.access_key + credentials.session_token).find_first_of("\r\n") != std::string::npos)
    throw Failure(Exit::kBadArguments, origin + " has a line break in the access key or the session token");
  return credentials;
}

std::string_view unquoted(std::string_view value) {
  const bool quoted = value.size() > 1 && value.front() == value.back() && (value[0] == '"' || value[0] == '\'');
  return quoted ? value.substr(1, value.size() - 2) : value;
}

std::string profile_name() { return variable("AWS_PROFILE", "default"); }

Profile read_profile(const std::string& path) {
  const std::string profile = profile_name();
  std::istringstream lines(read_file(path, kCredentialFileBytesMax));
  std::string section = "default";
  Profile values;
  for (std::string text; std::getline(lines, text);) {
    const std::string_view line = trim(std::string_view(text).substr(0, std::min(text.find(" #"), text.find(" ;"))));
    const std::size_t equals = line.find_first_of("=:");
    if (line.starts_with('[')) {
      section = trim(line.substr(1, line.find(']') - 1));
      if (section.starts_with("profile ") && section != profile) section = std::string(trim(section.substr(8)));
    } else if (section == profile && equals != std::string_view::npos) {
      values[lower_case(trim(line.substr(0, equals)))] = unquoted(trim(line.substr(equals + 1)));
    }
  }
  return values;
}

// Empty unless the profile obtains its credentials in a way that is not implemented.
std::string unsupported_kind(const std::string& path, const Profile& profile) {
  for (const char* key : {"web_identity_token_file", "credential_source", "role_arn", "credential_process",
                          "sso_session", "sso_start_url", "login_session"}) {
    if (profile.contains(key))
      return "the profile [" + profile_name() + "] of " + path + " uses " + key + ", which is not supported";
  }
  return {};
}

Failure unsupported_credentials(const std::string& what) {
  return Failure(Exit::kBadFeature, what + "; use access keys, or AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN");
}

S3Credentials keys_of(const std::string& path, Profile profile) {
  const std::string kind = unsupported_kind(path, profile);
  if (!kind.empty() && profile["aws_access_key_id"].empty()) throw unsupported_credentials(kind);
  return validated({profile["aws_access_key_id"], profile["aws_secret_access_key"], profile["aws_session_token"]},
                   "the profile [" + profile_name() + "] of " + path);
}

// Explains why there are no keys, if the user has set up credentials for other AWS clients.
void refuse_other_sources() {
  const std::string config = variable("AWS_CONFIG_FILE", variable("HOME") + "/.aws/config");
  const std::string kind = ::access(config.c_str(), R_OK) == 0 ? unsupported_kind(config, read_profile(config)) : "";
  if (!kind.empty()) throw unsupported_credentials(kind);
  for (const char* name : {"AWS_CONTAINER_CREDENTIALS_FULL_URI", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"}) {
    if (!variable(name).empty())
      throw unsupported_credentials(std::string(name) + " (EKS Pod Identity or an ECS task role) is not supported");
  }
}

}  // namespace

CredentialSource::CredentialSource(std::string file, const std::string& sts_endpoint, const std::string& region)
    : file_(std::move(file)) {
  const S3Credentials given{variable("AWS_ACCESS_KEY_ID"), variable("AWS_SECRET_ACCESS_KEY"),
                            variable("AWS_SESSION_TOKEN")};
  if (file_.empty() && !(given.access_key + given.secret_key).empty()) {
    credentials_ = validated(given, "the environment");
    return;
  }
  const std::string in_home = variable("HOME") + "/.aws/credentials";
  if (file_.empty())
    file_ = variable("AWS_SHARED_CREDENTIALS_FILE", ::access(in_home.c_str(), F_OK) == 0 ? in_home : "");
  if (!file_.empty()) {
    const Profile profile = read_profile(file_);
    if (profile.empty()) refuse_other_sources();
    credentials_ = keys_of(file_, profile);
    if (const std::string kind = unsupported_kind(file_, profile); !kind.empty())
      warn(kind + "; using its access keys");
    return;
  }
  token_file_ = variable("AWS_WEB_IDENTITY_TOKEN_FILE");
  if (token_file_.empty()) {
    refuse_other_sources();
    throw Failure(Exit::kBadArguments,
                  "no S3 credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, --s3-credentials, or "
                  "AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN. Instance roles are not supported");
  }
  if (variable("AWS_ROLE_ARN").empty())
    throw Failure(Exit::kBadArguments, "AWS_WEB_IDENTITY_TOKEN_FILE needs AWS_ROLE_ARN");
  sts_ = service_url("sts", sts_endpoint, region);
}

void CredentialSource::assume_role(const StsCall& call_sts) {
  const std::string token(trim(read_file(token_file_, kCredentialFileBytesMax)));
  if (token.empty()) throw Failure(Exit::kError, "the web identity token in " + token_file_ + " is empty");
  const pugi::xml_document response =
      call_sts(sts_, encode_query({{"Action", "AssumeRoleWithWebIdentity"},
                                   {"Version", "2011-06-15"},
                                   {"RoleArn", variable("AWS_ROLE_ARN")},
                                   {"RoleSessionName", variable("AWS_ROLE_SESSION_NAME", "conclavectl")},
                                   {"WebIdentityToken", token}}));
  const auto issued = response.document_element().first_element_by_path("AssumeRoleWithWebIdentityResult/Credentials");
  const auto field = [&](const char* name) { return std::string(trim(issued.child_value(name))); };
  absl::Time expiration;
  if (!absl::ParseTime(absl::RFC3339_full, field("Expiration"), &expiration, nullptr) &&
      !absl::ParseTime("%FT%H:%M:%E*S", field("Expiration"), &expiration, nullptr))  // without a zone, in UTC
    throw Failure(Exit::kError, "the response of " + sts_.text() + " has no credentials with an expiration time");
  credentials_ = validated({field("AccessKeyId"), field("SecretAccessKey"), field("SessionToken")}, "the STS response");
  expires_at_ = std::chrono::floor<std::chrono::seconds>(absl::ToChronoTime(expiration));
}

bool CredentialSource::mark_expired() {
  renew_at_ = expires_at_ = {};
  return !token_file_.empty();
}

const S3Credentials& CredentialSource::current(const StsCall& call_sts) {
  if (!token_file_.empty() && current_time() < renew_at_) return credentials_;
  std::error_code error;
  try {
    if (!token_file_.empty()) assume_role(call_sts);
    if (std::filesystem::is_regular_file(file_, error)) credentials_ = keys_of(file_, read_profile(file_));
  } catch (const Failure& failure) {  // a file may be being rewritten
    if (failure.code() == Exit::kInterrupted || (!token_file_.empty() && current_time() >= expires_at_)) throw;
    warn(std::string("using the previous S3 credentials: ") + failure.what());
  }
  renew_at_ = current_time() + (expires_at_ - current_time()) / 2;
  return credentials_;
}

}  // namespace ctl::backup
