// AWS Signature Version 4. libcurl's own signing is not used, because its canonical query differs between versions:
// 8.14 to 8.18 sign an encoded "+" as a space.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "ctl/backup/s3_address.h"
#include "ctl/backup/s3_credentials.h"

namespace ctl::backup {

using S3Headers = std::map<std::string, std::string>;  // by lower-case name; values have no extra white space

// Returns `headers` and those that authenticate the request. The signature covers all of them.
S3Headers sign(const std::string& method, const Url& url, S3Headers headers, std::string_view body,
               const S3Credentials& credentials, const std::string& region);

}  // namespace ctl::backup
