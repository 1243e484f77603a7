#include "client/members/endpoint_urls.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "client/address.h"
#include "client/calls/proxy_reply.h"
#include "client/members/endpoints.h"
#include "codec/utf8.h"
#include "http/transport.h"

namespace conclave::inline v1::internal {

namespace {

// `text` has a scheme.
Result<std::string> normalize_endpoint_url(std::string_view text) {
  const std::size_t host = text.find("://");
  while (text.ends_with('/') && !text.ends_with("://")) text.remove_suffix(1);
  std::string url = ascii_lowercase(text.substr(0, host));
  if (url != "http" && url != "https") return fail(Code::kInvalidArgument, "the scheme must be http or https");
  url += text.substr(host);
  if (valid_endpoint(url)) return url;
  const auto address = parse_network_address(url);
  return fail(Code::kInvalidArgument, address ? "it is malformed" : address.error().message);
}

Result<std::string> normalize_endpoint(const std::string& text, bool tls) {
  if (text.find("://") != std::string::npos) return normalize_endpoint_url(text);
  const auto address = parse_network_address(text);
  if (!address) return fail(address.error());
  if (address->port == 0) return fail(Code::kInvalidArgument, "the port is missing");
  return normalize_endpoint_url((tls ? "https://" : "http://") + text);
}

}  // namespace

std::vector<std::string> split_endpoint_list(std::string_view list) {
  std::vector<std::string> items;
  while (!list.empty()) {
    const std::size_t end = std::min(list.find_first_of(", \t\r\n"), list.size());
    if (const std::string_view item = strip_padding(list.substr(0, end)); !item.empty()) items.emplace_back(item);
    list.remove_prefix(std::min(end + 1, list.size()));
  }
  return items;
}

Result<std::vector<std::string>> normalize_endpoints(const ClientOptions& options) {
  std::vector<std::string> urls;
  for (const std::string& list : options.endpoints)
    for (std::string& item : split_endpoint_list(list)) urls.push_back(std::move(item));
  if (urls.empty()) return fail(Code::kInvalidArgument, "endpoints: at least one is required");
  if (urls.size() > kEndpointsMax)
    return fail(Code::kInvalidArgument, "endpoints: at most " + std::to_string(kEndpointsMax));
  const auto https = [](const std::string& url) { return ascii_lowercase(url).starts_with("https://"); };
  const bool tls = options.tls != TlsOptions{} || std::ranges::any_of(urls, https);
  for (std::string& url : urls) {
    if (url.find('@') != std::string::npos)  // not quoted: it may contain a password
      return fail(Code::kInvalidArgument, "endpoints: a URL must not contain credentials; set user and password");
    // The variable shows that the user expects TLS, so a password must not be sent in clear text by default.
    if (const char* file = std::getenv("CONCLAVE_CERT_FILE"); file && *file && !tls && !url.contains("://")) {
      return fail(Code::kInvalidArgument, "endpoints: '" + printable_excerpt(url) +
                                              "' has no scheme, and CONCLAVE_CERT_FILE configures only a server; add "
                                              "http:// or https://, or set CONCLAVE_SDK_CERT_FILE and "
                                              "CONCLAVE_SDK_KEY_FILE");
    }
    auto normalized = normalize_endpoint(url, tls);
    if (!normalized) {
      return fail(Code::kInvalidArgument,
                  "endpoints: '" + printable_excerpt(url) +
                      "' is not a URL of the form http://host:2379: " + normalized.error().message);
    }
    url = std::move(*normalized);
    if (https(url) != https(urls.front()))
      return fail(Code::kInvalidArgument, "endpoints: http and https mixed: '" + printable_excerpt(url) + "'");
  }
  return urls;
}

Result<std::string> usable_member_url(std::string_view advertised, std::string_view source) {
  const auto address = parse_network_address(advertised);
  if (!address) return fail(address.error());
  const std::string scheme(source.substr(0, source.find(':')));
  if (address->scheme != scheme) return fail(Code::kInvalidArgument, "this client uses " + scheme);
  if (is_wildcard_host(address->host)) return fail(Code::kInvalidArgument, "it is a wildcard address");
  const auto origin = parse_network_address(source);
  if (is_loopback_host(address->host) && !(origin && is_loopback_host(origin->host)))
    return fail(Code::kInvalidArgument, "it is a loopback address, and the cluster is remote");
  return normalize_endpoint_url(strip_padding(advertised));
}

}  // namespace conclave::inline v1::internal
