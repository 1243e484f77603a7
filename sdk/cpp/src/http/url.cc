#include "http/url.h"

#include <arpa/inet.h>

#include <algorithm>
#include <charconv>
#include <cstdint>

#include "codec/utf8.h"

namespace conclave::inline v1::internal {

namespace {

bool is_host_name(std::string_view host) {
  return !host.empty() && host.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-._~") == std::string_view::npos;
}

bool is_ipv6_address(const std::string& host) {
  in6_addr address{};
  return host.find('\0') == std::string::npos && ::inet_pton(AF_INET6, host.c_str(), &address) == 1;
}

}  // namespace

std::string EndpointUrl::authority() const {
  return (host.find(':') == std::string::npos ? host : '[' + host + ']') + ':' + std::to_string(port);
}

std::optional<EndpointUrl> parse_endpoint_url(std::string_view text) {
  const bool secure = text.starts_with("https://");
  if (!secure && !text.starts_with("http://")) return std::nullopt;
  text.remove_prefix(text.find("//") + 2);
  if (text.ends_with('/')) text.remove_suffix(1);

  const bool bracketed = text.starts_with('[');
  const std::size_t end = bracketed ? text.find(']') : std::min(text.find(':'), text.size());
  if (end == std::string_view::npos) return std::nullopt;
  EndpointUrl url{.host = ascii_lowercase(bracketed ? text.substr(1, end - 1) : text.substr(0, end)),
                  .port = secure ? 443 : 80};
  if (!(bracketed ? is_ipv6_address(url.host) : is_host_name(url.host))) return std::nullopt;

  text.remove_prefix(end + (bracketed ? 1 : 0));
  if (text.empty() || text == ":") return url;
  std::uint16_t port = 0;
  const auto [last, error] = std::from_chars(text.data() + 1, text.data() + text.size(), port);
  if (text[0] != ':' || error != std::errc() || last != text.data() + text.size()) return std::nullopt;
  if (port != 0) url.port = port;
  return url;
}

}  // namespace conclave::inline v1::internal
