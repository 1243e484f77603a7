// Runs many probes at a time on one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "conclave/registry.h"
#include "probe/networks.h"
#include "probe/target.h"
#include "serve/resolver.h"

namespace probe {

struct Outcome {
  enum class Kind : std::uint8_t {
    kProbed,
    kNoAddress,     // the host does not resolve, or only to addresses outside the networks
    kInconclusive,  // this process or its resolver failed, so the result says nothing about the target
  };
  enum class Contact : std::uint8_t {
    kNone,      // the host may be down, or this process may be cut off from it
    kRefused,   // or closed without a response, as by a process that ends or by a proxy in front of it
    kAccepted,  // the connection, but there was no complete response
    kResponse,  // with any status, so the target is running
  };
  Kind kind = Kind::kProbed;
  conclave::Health health = {};  // the same cause gives the same reason, which has no URL and no text of the target
  Contact contact = Contact::kNone;
  std::vector<std::string> addresses = {};  // the allowed ones that the lookup of a host name found
  bool lookup_failed = false;
  bool remote = false;  // a connection to another host was opened
};

class Runner {
 public:
  // Without networks, any address is allowed. Tests replace getaddrinfo() with `lookup`. Throws std::system_error
  // without a descriptor or thread, and std::invalid_argument if it cannot use `ca_file` (see Authorities).
  explicit Runner(std::optional<Networks> allowed, serve::Resolver::Lookup lookup = nullptr,
                  const std::string& ca_file = "");
  ~Runner();  // drops the probes in flight

  // Connects to `host`, at the URL's port. Does not block. Calls `done` once, on the runner's thread, by about the
  // target's timeout. If the resolver fails, it uses the `last_known` addresses, and the timeout starts again. The
  // caller bounds the number of probes in flight.
  void start(const std::string& host, const Target& target, std::function<void(Outcome)> done,
             std::vector<std::string> last_known = {});

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace probe
