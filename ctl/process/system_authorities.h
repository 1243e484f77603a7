#pragma once

#include <curl/curl.h>
#include <unistd.h>

namespace ctl {

// The libcurl of a release archive requires Debian's CA bundle. Other distributions have Red Hat's, or only a
// directory.
inline void use_system_authorities(CURL* curl) {
  constexpr const char* kRedHatBundle = "/etc/pki/tls/certs/ca-bundle.crt";
  const char* const bundle = curl_version_info(CURLVERSION_NOW)->cainfo;
  if (bundle == nullptr || ::access(bundle, F_OK) == 0) return;
  curl_easy_setopt(curl, CURLOPT_CAINFO, ::access(kRedHatBundle, F_OK) == 0 ? kRedHatBundle : nullptr);
}

}  // namespace ctl
