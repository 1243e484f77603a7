#include "probe/target.h"

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>
#include <absl/strings/str_replace.h>

#include <algorithm>
#include <string_view>

#include "probe/networks.h"
#include "probe/url.h"

namespace probe {
namespace {

constexpr std::size_t kRequestBytesMax = 8192;

bool is_word(const std::string& text, std::string_view punctuation) {
  return std::ranges::all_of(
      text, [&](char c) { return absl::ascii_isalnum(c) || punctuation.find(c) != std::string_view::npos; });
}

// With the scheme of the target. Empty if that sets no Host header.
std::optional<Url> virtual_host(const Target& target) {
  for (const auto& [name, values] : target.headers) {
    if (absl::EqualsIgnoreCase(name, "Host") && !values.empty())
      return Url::parse(target.url.substr(0, target.url.find(':')) + "://" + values.front());
  }
  return std::nullopt;
}

std::string host_header(const Target& target) {  // without its port
  const auto url = virtual_host(target);
  return url ? url->get(CURLUPART_HOST) : "";
}

std::string origin_of(const Url& url) {
  return absl::AsciiStrToLower(url.get(CURLUPART_SCHEME) + "://" + url.get(CURLUPART_HOST) + ":" +
                               url.get(CURLUPART_PORT, CURLU_DEFAULT_PORT));
}

}  // namespace

conclave::Result<std::string> validate(const Target& target) {
  const auto refuse = [](const std::string& why) { return conclave::fail(conclave::Code::kInvalidArgument, why); };
  if (target.timeout.count() <= 0) return refuse("the timeout must be greater than zero");
  if (target.method != "GET" && target.method != "HEAD" && target.method != "OPTIONS")
    return refuse("the method must be GET, HEAD or OPTIONS");
  if (target.tls_server_name.size() > 253 || !is_word(target.tls_server_name, "-._"))
    return refuse("the TLS server name must be a host name");
  std::size_t bytes = target.url.size();
  for (const auto& [name, values] : target.headers) {
    if (name.empty() || !is_word(name, "!#$%&'*+-.^_`|~")) return refuse("a header name is not an HTTP token");
    const std::string lower = absl::AsciiStrToLower(name);
    if (lower == "content-length" || lower == "transfer-encoding" || lower == "upgrade")
      return refuse("a check cannot set the header " + name);
    bytes += (name.size() + 4) * std::max<std::size_t>(values.size(), 1);
    for (const std::string& value : values) {
      if (std::ranges::any_of(value, absl::ascii_iscntrl)) return refuse("a header value has a control character");
      bytes += value.size();
    }
  }
  if (bytes > kRequestBytesMax)
    return refuse("the URL and headers exceed " + std::to_string(kRequestBytesMax) + " bytes");
  const auto url = Url::parse(target.url);
  if (!url) return refuse("expected http[s]://HOST/PATH, tcp://HOST:PORT or grpc[s]://HOST:PORT[/SERVICE]");
  const std::string host = url->get(CURLUPART_HOST);
  return host.starts_with('[') ? host.substr(1, host.size() - 2) : host;
}

std::optional<Target> redirect(Target target, const std::string& location, const std::string& host,
                               std::vector<std::string> addresses) {
  auto url = Url::parse(target.url);
  if (!url) return std::nullopt;
  const std::string old_host = url->get(CURLUPART_HOST);
  const std::string old_port = url->get(CURLUPART_PORT, CURLU_DEFAULT_PORT);
  addresses.insert(addresses.end(), {host, old_host, host_header(target), target.tls_server_name});
  if (!url->set(CURLUPART_URL, absl::StrReplaceAll(location, {{" ", "%20"}}).c_str())) return std::nullopt;
  // A server that builds the location from the Host header means itself, whatever port that header has.
  if (const auto named = virtual_host(target); named && origin_of(*named) == origin_of(*url)) {
    url->set(CURLUPART_HOST, old_host.c_str());
    url->set(CURLUPART_PORT, old_port.c_str());
  }
  target.url = url->get(CURLUPART_URL);
  const auto next = validate(target);
  const bool is_own = next && target.url.starts_with("http") &&
                      std::ranges::any_of(addresses, [&](const std::string& own) { return is_same_host(*next, own); });
  return is_own ? std::optional(std::move(target)) : std::nullopt;
}

std::optional<bool> requests_differ(const Target& a, const Target& b) {
  const auto first = Url::parse(a.url);
  const auto second = Url::parse(b.url);
  if (!first || !second || first->protocol() == Protocol::kTcp || second->protocol() == Protocol::kTcp)
    return std::nullopt;
  const std::string one = first->get(CURLUPART_HOST);
  const std::string other = second->get(CURLUPART_HOST);
  const auto is_name = [](const std::string& host) { return !is_ip_address(host) && !is_local_host(host); };
  return first->get(CURLUPART_PATH) != second->get(CURLUPART_PATH) || host_header(a) != host_header(b) ||
         (is_name(one) && is_name(other) && !is_same_host(one, other));
}

}  // namespace probe
