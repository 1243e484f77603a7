// Runs many probes at a time on one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "conclave/registry.h"
#include "probe/networks.h"
#include "probe/target.h"
#include "serve/resolver.h"

namespace probe {

struct Outcome {
  enum class Kind : std::uint8_t {
    kProbed,
    kNoAddress,     // the host does not resolve, or only to addresses outside the networks
    kInconclusive,  // this process lacked a resource or stalled, so the result says nothing about the target
  };
  Kind kind = Kind::kProbed;
  conclave::Health health = {};  // the same cause gives the same reason, which has no URL and no text of the target
};

// Whether the failure is a response of the target, which is therefore still running.
bool is_response(const conclave::Health& failure);

class Runner {
 public:
  // Without networks, any address is allowed. Tests replace getaddrinfo() with `lookup`. Throws std::system_error
  // without a descriptor or thread.
  explicit Runner(std::optional<Networks> allowed, serve::Resolver::Lookup lookup = nullptr);
  ~Runner();  // drops the probes in flight

  // Connects to `host`, at the URL's port. Does not block. Calls `done` once, on the runner's thread, by about the
  // target's timeout. The caller bounds the number of probes in flight.
  void start(const std::string& host, const Target& target, std::function<void(Outcome)> done);

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace probe
