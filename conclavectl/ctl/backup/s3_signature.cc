#include "ctl/backup/s3_signature.h"

#include <absl/strings/escaping.h>

#include <vector>

#include "ctl/backup/crypto.h"
#include "ctl/backup/name.h"
#include "ctl/output/text.h"

namespace ctl::backup {

S3Headers sign(const std::string& method, const Url& url, S3Headers headers, std::string_view body,
               const S3Credentials& credentials, const std::string& region) {
  const std::string time = format_utc(current_time(), "%Y%m%dT%H%M%SZ");
  const std::string body_hash = absl::BytesToHexString(sha256(body));
  headers.insert({{"host", url.host}, {"x-amz-date", time}, {"x-amz-content-sha256", body_hash}});
  if (!credentials.session_token.empty()) headers["x-amz-security-token"] = credentials.session_token;

  std::vector<std::string> names;
  std::string lines;
  for (const auto& [name, value] : headers) {
    names.push_back(name);
    lines += name + ":" + value + "\n";
  }
  const std::string request = join({method, url.path, url.query, lines, join(names, ";"), body_hash}, "\n");
  const std::vector<std::string> scope = {time.substr(0, 8), region, "s3", "aws4_request"};
  std::string key = "AWS4" + credentials.secret_key;
  for (const std::string& part : scope) key = hmac_sha256(key, part);
  const std::string text =
      join({"AWS4-HMAC-SHA256", time, join(scope, "/"), absl::BytesToHexString(sha256(request))}, "\n");
  headers["authorization"] = "AWS4-HMAC-SHA256 Credential=" + credentials.access_key + "/" + join(scope, "/") +
                             ", SignedHeaders=" + join(names, ";") +
                             ", Signature=" + absl::BytesToHexString(hmac_sha256(key, text));
  return headers;
}

}  // namespace ctl::backup
