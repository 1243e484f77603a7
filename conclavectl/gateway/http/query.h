// Reads the parameters and credentials of a request. A malformed value throws conclave::Exception.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "gateway/access/caller.h"
#include "gateway/view/catalog.h"
#include "serve/http_server.h"

namespace gateway {

class Query {
 public:
  explicit Query(const serve::Fields& fields) : fields_(fields) {}

  bool has(const std::string& name) const { return fields_.contains(name); }
  std::string text(const std::string& name) const;                // empty if absent
  std::vector<std::string> texts(const std::string& name) const;  // without empty ones
  bool flag(const std::string& name) const;                       // true without a value
  Index index() const;
  std::chrono::nanoseconds wait() const;  // with Consul's default, maximum and jitter

  // Also accepts the parameters that clients add to every request.
  void refuse_others(const std::vector<std::string>& supported, const std::string& datacenter) const;

 private:
  const serve::Fields& fields_;
};

std::optional<Credentials> read_credentials(const serve::HttpRequest& request);

}  // namespace gateway
