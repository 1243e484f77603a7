// S3 credentials from variables, a shared credentials file or a web identity. No metadata service is ever contacted.
#pragma once

#include <chrono>
#include <functional>
#include <pugixml.hpp>
#include <string>

#include "ctl/backup/s3_address.h"

namespace ctl::backup {

struct S3Credentials {
  std::string access_key = {};
  std::string secret_key = {};
  std::string session_token = {};
};

class CredentialSource {
 public:
  // Posts a form to STS and returns the response, or throws Failure.
  using StsCall = std::function<pugi::xml_document(const Url& url, const std::string& form)>;

  // Uses `file` if it is set, else the AWS_* keys, else AWS_SHARED_CREDENTIALS_FILE or ~/.aws/credentials, else
  // AWS_WEB_IDENTITY_TOKEN_FILE. Throws Failure if the credentials are missing, incomplete or of an unsupported kind.
  CredentialSource(std::string file, const std::string& sts_endpoint, const std::string& region);

  // Reads a regular file again, or renews a web identity's credentials, because both expire while a job runs.
  const S3Credentials& current(const StsCall& call_sts);
  // Makes the next current() renew a web identity's credentials. Returns false for other kinds of credentials.
  bool mark_expired();

 private:
  void assume_role(const StsCall& call_sts);

  std::string file_;
  std::string token_file_;
  Url sts_;
  std::chrono::sys_seconds renew_at_ = {};
  std::chrono::sys_seconds expires_at_ = {};
  S3Credentials credentials_;
};

}  // namespace ctl::backup
