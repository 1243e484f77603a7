// Passes one HTTP response from the transport's threads to the caller's. The client must have a single endpoint.
#pragma once

#include <cstdint>
#include <memory>
#include <stop_token>
#include <string>

#include "client/core.h"
#include "conclave/result.h"

namespace conclave::inline v1::internal {

class Download {
 public:
  struct Part {
    std::string bytes = {};
    int status = 0;  // set in the last part
  };

  explicit Download(Core& core);
  ~Download();  // aborts the request
  Download(const Download&) = delete;
  Download& operator=(const Download&) = delete;

  // Call one of these, once.
  void get(const std::string& path);  // the response arrives as one part
  void stream(const char* path);      // reading from the socket pauses while the caller is behind

  // kUnavailable if the connection fails.
  Result<Part> next(TimePoint deadline, const std::stop_token& stop);

 private:
  struct Inbox;

  Core& core_;
  const std::shared_ptr<Inbox> inbox_;
  const std::uint64_t closer_;
  std::shared_ptr<Exchange> exchange_;
  std::shared_ptr<Stream> stream_;
};

}  // namespace conclave::inline v1::internal
