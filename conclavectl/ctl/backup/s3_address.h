// Turns s3://BUCKET/PREFIX and an endpoint into request URLs.
#pragma once

#include <map>
#include <string>

namespace ctl::backup {

using S3Query = std::map<std::string, std::string>;

// The path and the query are in the canonical form of Signature Version 4.
struct Url {
  std::string scheme = {};  // with "://"
  std::string host = {};    // with the port, unless it is the default
  std::string path = {};
  std::string query = {};

  std::string text() const { return scheme + host + path + (query.empty() ? "" : "?" + query); }
};

// An empty `endpoint` is that of `service` at AWS. Throws Failure if it is malformed.
Url service_url(const std::string& service, std::string endpoint, const std::string& region);
std::string encode_query(const S3Query& query);

class S3Address {
 public:
  // An empty `endpoint` is AWS. `style` is "auto", "path" or "virtual". Throws Failure if a value is malformed.
  S3Address(const std::string& location, const std::string& endpoint, std::string region, const std::string& style);

  const std::string& prefix() const { return prefix_; }  // empty, or ends with "/"
  const std::string& region() const { return region_; }
  Url url(const std::string& key, const S3Query& query) const;

 private:
  std::string region_;
  std::string prefix_;
  Url bucket_;
};

}  // namespace ctl::backup
