// Turns s3://BUCKET/PREFIX and an endpoint into request URLs.
#pragma once

#include <map>
#include <string>

namespace ctl::backup {

using S3Query = std::map<std::string, std::string>;

class S3Address {
 public:
  // An empty `endpoint` is AWS. `style` is "auto", "path" or "virtual". Throws Failure if a value is malformed.
  S3Address(const std::string& location, std::string endpoint, std::string region, const std::string& style);

  const std::string& prefix() const { return prefix_; }  // empty, or ends with "/"
  const std::string& region() const { return region_; }
  // In the canonical form of Signature Version 4, because libcurl 7 signs the URL without sorting or encoding it.
  std::string url(const std::string& key, const S3Query& query) const;

 private:
  std::string region_;
  std::string prefix_;
  std::string bucket_url_;
};

}  // namespace ctl::backup
