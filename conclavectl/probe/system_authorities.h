#pragma once

#include <curl/curl.h>
#include <unistd.h>

namespace probe {

// The libcurl of a release archive requires Debian's CA bundle. Other distributions have Red Hat's, or only a
// directory, in which case the result is null.
inline const char* system_bundle() {
  constexpr const char* kRedHatBundle = "/etc/pki/tls/certs/ca-bundle.crt";
  const char* const bundle = curl_version_info(CURLVERSION_NOW)->cainfo;
  if (bundle == nullptr || ::access(bundle, F_OK) == 0) return bundle;
  return ::access(kRedHatBundle, F_OK) == 0 ? kRedHatBundle : nullptr;
}

inline void use_system_authorities(CURL* curl) { curl_easy_setopt(curl, CURLOPT_CAINFO, system_bundle()); }

}  // namespace probe
