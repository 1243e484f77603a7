#include "ctl/backup/s3_address.h"

#include <algorithm>
#include <cctype>
#include <format>
#include <sstream>
#include <utility>

#include "ctl/output/failure.h"
#include "ctl/output/text.h"

namespace ctl::backup {
namespace {

bool is_alphanumeric_or(std::string_view others, std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, [&](char letter) {
    return std::isalnum(static_cast<unsigned char>(letter)) != 0 || others.find(letter) != std::string_view::npos;
  });
}

std::string percent_encode(std::string_view text, std::string_view kept) {
  std::string encoded;
  for (const char byte : text) {
    const std::string letter(1, byte);
    encoded += is_alphanumeric_or(kept, letter) ? letter : std::format("%{:02X}", static_cast<unsigned char>(byte));
  }
  return encoded;
}

// Ceph names another tenant's bucket TENANT:BUCKET; the tenant may be empty. HOST:PORT is a mistake.
bool is_bucket_name(const std::string& text) {
  const std::size_t colon = text.find(':');
  const std::string name = text.substr(colon + 1);
  if (!is_alphanumeric_or("-._", name) || name.starts_with('.')) return false;
  return colon == std::string::npos || ((colon == 0 || is_alphanumeric_or("-_", text.substr(0, colon))) &&
                                        name.find_first_not_of("0123456789") != std::string::npos);
}

// The DNS suffix of the region's AWS partition.
const char* aws_domain(const std::string& region) {
  if (region.starts_with("cn-")) return "amazonaws.com.cn";
  if (region.starts_with("eusc-")) return "amazonaws.eu";
  if (region.starts_with("eu-isoe-")) return "cloud.adc-e.uk";
  if (region.starts_with("us-iso-")) return "c2s.ic.gov";
  if (region.starts_with("us-isob-")) return "sc2s.sgov.gov";
  if (region.starts_with("us-isof-")) return "csp.hci.ic.gov";
  return "amazonaws.com";
}

}  // namespace

Url service_url(const std::string& service, std::string endpoint, const std::string& region) {
  if (endpoint.empty()) endpoint = service + "." + region + "." + aws_domain(region);
  if (endpoint.find("://") == std::string::npos) endpoint.insert(0, "https://");
  const std::string scheme = lower_case(endpoint.substr(0, endpoint.find("://") + 3));
  std::string server = endpoint.substr(scheme.size());
  while (server.ends_with('/')) server.pop_back();
  if ((scheme != "http://" && scheme != "https://") || !is_alphanumeric_or("-._:[]/", server) || server[0] == '/')
    throw Failure(Exit::kBadArguments,
                  "--" + service + "-endpoint: expected https://HOST[:PORT] or http://HOST[:PORT]");
  std::string host = lower_case(server.substr(0, server.find('/')));
  const std::string path = percent_encode(server.substr(host.size()), "-._/");
  if (host.ends_with(scheme == "http://" ? ":80" : ":443")) host.erase(host.rfind(':'));
  return {scheme, host, path};
}

std::string encode_query(const S3Query& query) {
  std::vector<std::string> pairs;
  for (const auto& [name, value] : query) pairs.push_back(name + "=" + percent_encode(value, "-._~"));
  return join(pairs, "&");
}

S3Address::S3Address(const std::string& location, const std::string& endpoint, std::string region,
                     const std::string& style)
    : region_(std::move(region)) {
  std::istringstream segments(location.substr(location.find("://") + 3));
  std::string bucket;
  std::getline(segments, bucket, '/');
  if (!is_bucket_name(bucket))
    throw Failure(Exit::kBadArguments,
                  "--location: expected s3://BUCKET/PREFIX; a server's address belongs in --s3-endpoint");
  for (std::string segment; std::getline(segments, segment, '/');) {
    if (segment == "." || segment == "..")
      throw Failure(Exit::kBadArguments, "--location: the prefix must not contain /" + segment + "/");
    if (!segment.empty()) prefix_ += segment + "/";
  }
  if (!is_alphanumeric_or("-._", region_))
    throw Failure(Exit::kBadArguments, "--s3-region: \"" + region_ + "\" is not a region");

  if (bucket.find(':') != std::string::npos && (endpoint.empty() || style == "virtual"))
    throw Failure(Exit::kBadArguments,
                  "--location: TENANT:BUCKET needs --s3-endpoint and --s3-addressing path or auto");

  bucket_ = service_url("s3", endpoint, region_);
  // AWS's wildcard certificate does not match a bucket name with a dot.
  const bool fits_host = is_alphanumeric_or("-", bucket) && lower_case(bucket) == bucket;
  if (style == "virtual" || (style == "auto" && endpoint.empty() && fits_host)) {
    bucket_.host.insert(0, bucket + ".");
  } else {
    bucket_.path += "/" + percent_encode(bucket, "-._");
  }
}

Url S3Address::url(const std::string& key, const S3Query& query) const {
  return {bucket_.scheme, bucket_.host, bucket_.path + "/" + percent_encode(key, "-._~/"), encode_query(query)};
}

}  // namespace ctl::backup
