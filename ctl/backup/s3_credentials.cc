#include "ctl/backup/s3_credentials.h"

#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <sstream>
#include <utility>

#include "ctl/cli/arguments.h"
#include "ctl/cli/input.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"

namespace ctl::backup {
namespace {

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

S3Credentials read_profile(const std::string& path) {
  const std::string profile = variable("AWS_PROFILE", "default");
  std::istringstream lines(read_file(path, 1U << 20U));
  std::string section = "default";
  std::map<std::string, std::string> values;
  for (std::string text; std::getline(lines, text);) {
    const std::string_view line = trim(std::string_view(text).substr(0, std::min(text.find(" #"), text.find(" ;"))));
    const std::size_t equals = line.find_first_of("=:");
    if (line.starts_with('[')) {
      section = trim(line.substr(1, line.find(']') - 1));
    } else if (section == profile && equals != std::string_view::npos) {
      values[lower_case(trim(line.substr(0, equals)))] = unquoted(trim(line.substr(equals + 1)));
    }
  }
  return validated({values["aws_access_key_id"], values["aws_secret_access_key"], values["aws_session_token"]},
                   "the profile [" + profile + "] of " + path);
}

}  // namespace

CredentialSource::CredentialSource(std::string file) : file_(std::move(file)) {
  const S3Credentials given{variable("AWS_ACCESS_KEY_ID"), variable("AWS_SECRET_ACCESS_KEY"),
                            variable("AWS_SESSION_TOKEN")};
  if (file_.empty() && !(given.access_key + given.secret_key).empty()) {
    credentials_ = validated(given, "the environment");
    return;
  }
  if (file_.empty()) file_ = variable("AWS_SHARED_CREDENTIALS_FILE");
  if (file_.empty()) {
    file_ = variable("HOME") + "/.aws/credentials";
    if (::access(file_.c_str(), F_OK) != 0)
      throw Failure(Exit::kBadArguments,
                    "no S3 credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or --s3-credentials. Instance "
                    "roles and web identity tokens are not supported");
  }
  credentials_ = read_profile(file_);
}

const S3Credentials& CredentialSource::current() {
  std::error_code error;
  try {
    if (std::filesystem::is_regular_file(file_, error)) credentials_ = read_profile(file_);
  } catch (const Failure& failure) {  // it may be being rewritten
    warn(std::string("using the previous S3 credentials: ") + failure.what());
  }
  return credentials_;
}

}  // namespace ctl::backup
