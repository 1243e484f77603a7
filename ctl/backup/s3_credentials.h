// S3 credentials from variables or a shared credentials file. No metadata service is ever contacted.
#pragma once

#include <string>

namespace ctl::backup {

struct S3Credentials {
  std::string access_key = {};
  std::string secret_key = {};
  std::string session_token = {};
};

class CredentialSource {
 public:
  // Uses `file` if it is set, else the AWS_* variables, else AWS_SHARED_CREDENTIALS_FILE or ~/.aws/credentials.
  // Throws Failure if the credentials are missing or incomplete.
  explicit CredentialSource(std::string file);

  // Reads a regular file again, because session tokens are renewed while a job runs.
  const S3Credentials& current();

 private:
  std::string file_;
  S3Credentials credentials_;
};

}  // namespace ctl::backup
