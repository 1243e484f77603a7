#include "probe/target.h"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <string_view>

#include "probe/url.h"

namespace probe {
namespace {

constexpr std::size_t kRequestBytesMax = 8192;

bool is_word(const std::string& text, std::string_view punctuation) {
  return std::ranges::all_of(
      text, [&](char c) { return absl::ascii_isalnum(c) || punctuation.find(c) != std::string_view::npos; });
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

}  // namespace probe
