// A target's URL, translated for libcurl.
#pragma once

#include <curl/curl.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

namespace probe {

enum class Protocol : std::uint8_t { kHttp, kTcp, kGrpc };

class Url {
 public:
  // Accepts the forms of Target::url. The scheme of the result is http or https.
  static std::optional<Url> parse(const std::string& text);

  Protocol protocol() const { return protocol_; }
  std::string get(CURLUPart part, unsigned flags = 0) const;  // empty if the part is missing
  bool set(CURLUPart part, const char* value);                // false if the value is malformed

 private:
  Protocol protocol_ = Protocol::kHttp;
  std::unique_ptr<CURLU, decltype(&curl_url_cleanup)> parts_{curl_url(), curl_url_cleanup};
};

}  // namespace probe
