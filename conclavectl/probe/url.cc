#include "probe/url.h"

#include <absl/strings/ascii.h>

#include <algorithm>

namespace probe {

std::optional<Url> Url::parse(const std::string& text) {
  const std::size_t colon = text.find("://");
  if (colon == std::string::npos || std::ranges::any_of(text, absl::ascii_iscntrl)) return std::nullopt;
  const std::string scheme = absl::AsciiStrToLower(text.substr(0, colon));
  Url url;
  if (scheme == "tcp") {
    url.protocol_ = Protocol::kTcp;
  } else if (scheme == "grpc" || scheme == "grpcs") {
    url.protocol_ = Protocol::kGrpc;
  } else if (scheme != "http" && scheme != "https") {
    return std::nullopt;
  }
  const std::string translated = (scheme.ends_with('s') ? "https" : "http") + text.substr(colon);
  if (!url.set(CURLUPART_URL, translated.c_str())) return std::nullopt;
  if (url.protocol_ != Protocol::kHttp && url.get(CURLUPART_PORT).empty()) return std::nullopt;
  if (url.protocol_ == Protocol::kGrpc && text.find_first_of("?#") != std::string::npos) return std::nullopt;
  return url;
}

std::string Url::get(CURLUPart part, unsigned flags) const {
  char* value = nullptr;
  if (curl_url_get(parts_.get(), part, &value, flags) != CURLUE_OK) return {};
  const std::unique_ptr<char, decltype(&curl_free)> owned(value, curl_free);
  return value;
}

bool Url::set(CURLUPart part, const char* value) { return curl_url_set(parts_.get(), part, value, 0) == CURLUE_OK; }

}  // namespace probe
