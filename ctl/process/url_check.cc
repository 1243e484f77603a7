#include "ctl/process/url_check.h"

#include <curl/curl.h>
#include <strings.h>

#include <memory>

#include "ctl/process/system_authorities.h"

namespace ctl {

namespace {

using conclave::Health;

bool has_scheme(const std::string& url, std::string_view scheme) {
  return ::strncasecmp(url.c_str(), scheme.data(), scheme.size()) == 0;
}

bool is_valid_check_url(const std::string& url, bool needs_port) {
  const std::unique_ptr<CURLU, decltype(&curl_url_cleanup)> parsed(curl_url(), curl_url_cleanup);
  if (curl_url_set(parsed.get(), CURLUPART_URL, url.c_str(), 0) != CURLUE_OK) return false;
  char* port = nullptr;
  const bool has_port = curl_url_get(parsed.get(), CURLUPART_PORT, &port, 0) == CURLUE_OK;
  curl_free(port);
  return has_port || !needs_port;
}

// The reason is published in the service record, so it leaves out the URL, which may hold a password.
Health probe_url(const std::string& url, bool connect_only, std::chrono::milliseconds timeout) {
  const std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> curl(curl_easy_init(), curl_easy_cleanup);
  if (!curl) return Health::critical("cannot initialize libcurl");
  const curl_write_callback stop_at_body = [](char*, std::size_t, std::size_t, void*) { return std::size_t{0}; };
  curl_easy_setopt(curl.get(), CURLOPT_URL, url.c_str());
  curl_easy_setopt(curl.get(), CURLOPT_CONNECT_ONLY, connect_only ? 1L : 0L);
  curl_easy_setopt(curl.get(), CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(curl.get(), CURLOPT_PROXY, "");
  curl_easy_setopt(curl.get(), CURLOPT_TIMEOUT_MS, static_cast<long>(timeout.count()));
  curl_easy_setopt(curl.get(), CURLOPT_USERAGENT, "conclavectl");
  curl_easy_setopt(curl.get(), CURLOPT_WRITEFUNCTION, stop_at_body);
  use_system_authorities(curl.get());
  const CURLcode code = curl_easy_perform(curl.get());
  if (code != CURLE_OK && code != CURLE_WRITE_ERROR) return Health::critical(curl_easy_strerror(code));
  long status = 0;
  curl_easy_getinfo(curl.get(), CURLINFO_RESPONSE_CODE, &status);
  if (connect_only || (status >= 200 && status < 400)) return Health::passing();
  const std::string reason = "HTTP status " + std::to_string(status);
  return status == 429 ? Health::warning(reason) : Health::critical(reason);
}

}  // namespace

conclave::Result<std::function<Health()>> make_url_check(const std::string& url, std::chrono::milliseconds timeout) {
  const bool tcp = has_scheme(url, "tcp://");
  const std::string target = tcp ? "http" + url.substr(3) : url;
  if (!(has_scheme(target, "http://") || has_scheme(target, "https://")) || !is_valid_check_url(target, tcp)) {
    return conclave::fail(conclave::Code::kInvalidArgument,
                          "--check: expected http://HOST/PATH, https://HOST/PATH or tcp://HOST:PORT");
  }
  if (curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK) {
    return conclave::fail(conclave::Code::kInternal, "--check: cannot initialize libcurl");
  }
  return std::function<Health()>([target, tcp, timeout] { return probe_url(target, tcp, timeout); });
}

}  // namespace ctl
