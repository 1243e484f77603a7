// One probe's request, and the meaning of its response.
#pragma once

#include <curl/curl.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "probe/ip_address.h"
#include "probe/runner.h"
#include "probe/url.h"

namespace probe {

class Exchange {
 public:
  // Prepares a transfer that connects only to `addresses`, and resolves nothing. `target` must be valid.
  Exchange(const Target& target, const std::vector<IpAddress>& addresses, const char* ca_bundle);
  Exchange(const Exchange&) = delete;
  Exchange& operator=(const Exchange&) = delete;

  CURL* handle() const { return ready_ ? curl_.get() : nullptr; }  // null if libcurl refused the setup
  // `delayed`: this process lost a significant part of the timeout.
  Outcome outcome(CURLcode code, bool delayed) const;
  std::string location() const;  // empty unless the response is a redirect

 private:
  using List = std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)>;

  template <typename T>
  void set(CURLoption option, T value) {
    ready_ &= curl_easy_setopt(curl_.get(), option, value) == CURLE_OK;
  }
  void append(List& list, const std::string& line);
  void pin(const Url& url, const std::vector<IpAddress>& addresses);
  void prepare_tls(const Target& target, Url& url, const char* ca_bundle);
  void prepare_grpc(Url& url);
  long http_status() const;
  std::string text_of(CURLINFO item) const;
  bool delay_explains(CURLcode code) const;
  conclave::Health health(CURLcode code) const;
  conclave::Health grpc_health() const;
  static curl_socket_t open_socket(void* self, curlsocktype, curl_sockaddr* address);
  static std::size_t on_header(char* data, std::size_t, std::size_t size, void* self);
  static std::size_t on_body(char* data, std::size_t, std::size_t size, void* self);

  Protocol protocol_ = Protocol::kHttp;
  bool ready_ = true;
  bool lacked_socket_ = false;
  std::size_t header_bytes_ = 0;
  std::size_t body_bytes_ = 0;
  std::string location_;
  std::optional<unsigned> grpc_status_;
  std::string grpc_frame_;
  List headers_{nullptr, curl_slist_free_all};
  List connect_to_{nullptr, curl_slist_free_all};
  List addresses_{nullptr, curl_slist_free_all};
  std::unique_ptr<CURLSH, decltype(&curl_share_cleanup)> dns_cache_{curl_share_init(), curl_share_cleanup};
  std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> curl_{curl_easy_init(), curl_easy_cleanup};
};

}  // namespace probe
