// What the network has seen of the grants and keepalives of one process.
#pragma once

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <map>
#include <string_view>

#include "sim/sdk/history.h"

namespace sim::sdk {

class Renewals {
 public:
  // Call for each complete response, before the client gets it.
  void on_response(std::string_view body, Time request_sent_at) {
    if (number_after(body, R"("TTL":")") <= 0 || number_after(body, R"("grantedTTL":")") != 0) return;
    Time& latest = renewed_at_[number_after(body, R"("ID":")")];
    latest = std::max(latest, request_sent_at);
  }
  // Call when a fault drops or delays a request or its response.
  void on_fault(std::string_view path, Time now) {
    if (path.ends_with("/keepalive") || path.ends_with("/authenticate")) disturbed_at_ = now;
  }

  // When the lease's latest acknowledged grant or keepalive was sent; zero if there is none.
  Time renewed_at(std::int64_t lease) const { return renewed_at_.contains(lease) ? renewed_at_.at(lease) : Time(); }
  Time disturbed_at() const { return disturbed_at_; }  // when a fault last struck a keepalive or a login

 private:
  static std::int64_t number_after(std::string_view text, std::string_view label) {
    std::int64_t number = 0;
    if (const std::size_t at = text.find(label); at != std::string_view::npos)
      std::from_chars(text.data() + at + label.size(), text.data() + text.size(), number);
    return number;
  }

  std::map<std::int64_t, Time> renewed_at_;
  Time disturbed_at_{};
};

}  // namespace sim::sdk
