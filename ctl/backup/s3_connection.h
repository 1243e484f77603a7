// Sends one signed HTTP request at a time with libcurl.
#pragma once

#include <curl/curl.h>

#include <atomic>
#include <chrono>
#include <map>
#include <memory>
#include <stop_token>
#include <string>
#include <vector>

#include "ctl/backup/s3_address.h"
#include "ctl/backup/s3_credentials.h"
#include "ctl/backup/store.h"

namespace ctl::backup {

struct S3Options {
  S3Address address;
  CredentialSource credentials;
  std::string ca_file;  // empty: the system's authorities
  std::chrono::milliseconds stall_timeout;
  std::stop_token stop;
};

struct S3Request {
  std::string method = "GET";
  std::string key = {};  // with the prefix; empty for the bucket
  S3Query query = {};
  std::vector<std::string> headers = {};
  std::string_view body = {};
  std::string result = {};  // the XML element that a successful response consists of, if any
  Sink sink = {};           // receives the body of a successful response, from `offset` on
  std::uint64_t offset = 0;
  std::atomic<std::size_t>* sent = nullptr;  // follows the progress of `body`
  int attempts = 6;
  // These two replace the settings of S3Options.
  std::optional<std::chrono::milliseconds> stall_timeout = std::nullopt;
  std::optional<std::stop_token> stop = std::nullopt;
};

struct S3Exchange {
  CURLcode code = CURLE_OK;
  std::string error = {};  // describes `code`
  long status = 0;
  std::map<std::string, std::string> headers = {};  // by lower-case name
  std::string body = {};
  std::uint64_t delivered = 0;  // bytes passed to the sink instead
};

class S3Connection {
 public:
  explicit S3Connection(S3Options options);
  const S3Options& options() const { return options_; }
  // Makes one attempt. Throws what the sink throws, and Failure when it is stopped.
  S3Exchange exchange(const S3Request& request);

 private:
  S3Options options_;
  std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> curl_{nullptr, curl_easy_cleanup};
};

}  // namespace ctl::backup
