// Sends one HTTP request at a time with libcurl.
#pragma once

#include <curl/curl.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <stop_token>
#include <string>

#include "ctl/backup/s3_signature.h"
#include "ctl/backup/store.h"

namespace ctl::backup {

struct S3Options {
  S3Address address;
  S3Headers encryption;  // the server-side encryption of new objects
  std::string ca_file;   // empty: the system's authorities
  std::chrono::milliseconds stall_timeout;
  std::stop_token stop;
};

struct S3Request {
  std::string method = "GET";
  std::string key = {};  // with the prefix; empty for the bucket
  S3Query query = {};
  S3Headers headers = {};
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
  S3Headers headers = {};
  std::string body = {};
  std::uint64_t delivered = 0;  // bytes passed to the sink instead
};

class S3Connection {
 public:
  explicit S3Connection(S3Options options);
  const S3Options& options() const { return options_; }
  // Makes one attempt, which is signed unless `credentials` is null. Throws what the sink throws, and Failure when it
  // is stopped.
  S3Exchange exchange(const Url& url, const S3Request& request, const S3Credentials* credentials);

 private:
  S3Options options_;
  std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> curl_{nullptr, curl_easy_cleanup};
};

}  // namespace ctl::backup
