#include "ctl/backup/s3_address.h"

#include <algorithm>
#include <cctype>
#include <sstream>
#include <utility>

#include "ctl/backup/crypto.h"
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
    encoded += is_alphanumeric_or(kept, letter) ? letter : "%" + upper_case(to_hex(letter));
  }
  return encoded;
}

}  // namespace

S3Address::S3Address(const std::string& location, std::string endpoint, std::string region, const std::string& style)
    : region_(std::move(region)) {
  std::istringstream segments(location.substr(location.find("://") + 3));
  std::string bucket;
  std::getline(segments, bucket, '/');
  if (!is_alphanumeric_or("-._", bucket) || bucket.starts_with('.'))
    throw Failure(Exit::kBadArguments,
                  "--location: expected s3://BUCKET/PREFIX; a server's address belongs in --s3-endpoint");
  for (std::string segment; std::getline(segments, segment, '/');) {
    if (segment == "." || segment == "..")
      throw Failure(Exit::kBadArguments, "--location: the prefix must not contain /" + segment + "/");
    if (!segment.empty()) prefix_ += segment + "/";
  }
  if (!is_alphanumeric_or("-._", region_))
    throw Failure(Exit::kBadArguments, "--s3-region: \"" + region_ + "\" is not a region");

  // AWS's wildcard certificate does not match a bucket name with a dot.
  const bool fits_host = is_alphanumeric_or("-", bucket) && lower_case(bucket) == bucket;
  const bool in_host = style == "virtual" || (style == "auto" && endpoint.empty() && fits_host);
  if (endpoint.empty()) endpoint = "s3." + region_ + ".amazonaws.com" + (region_.starts_with("cn-") ? ".cn" : "");
  if (endpoint.find("://") == std::string::npos) endpoint.insert(0, "https://");
  const std::string scheme = lower_case(endpoint.substr(0, endpoint.find("://") + 3));
  std::string server = endpoint.substr(scheme.size());
  while (server.ends_with('/')) server.pop_back();
  if ((scheme != "http://" && scheme != "https://") || !is_alphanumeric_or("-._:[]/", server))
    throw Failure(Exit::kBadArguments, "--s3-endpoint: expected https://HOST[:PORT] or http://HOST[:PORT]");
  bucket_url_ = scheme + (in_host ? bucket + "." + server : server + "/" + bucket);
}

std::string S3Address::url(const std::string& key, const S3Query& query) const {
  std::string text = bucket_url_ + "/" + percent_encode(key, "-._~/");
  char separator = '?';
  for (const auto& [name, value] : query)
    text += std::exchange(separator, '&') + name + "=" + percent_encode(value, "-._~");
  return text;
}

}  // namespace ctl::backup
