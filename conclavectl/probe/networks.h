// The addresses that probes may connect to.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/result.h"

namespace probe {

bool is_ip_address(const std::string& host);
bool is_local_host(const std::string& host);                    // localhost, a loopback or an unspecified address
bool is_same_host(const std::string& a, const std::string& b);  // in any spelling; it resolves nothing

class Networks {
 public:
  // `text` is "CIDR,...", or empty for none.
  static conclave::Result<Networks> parse(std::string_view text);

  bool empty() const { return networks_.empty(); }
  std::string text() const;  // the same for every spelling and order
  // False for a host name, and always for a link-local, multicast or unspecified address.
  bool allows(const std::string& address) const;

 private:
  struct Network {
    std::array<std::uint8_t, 16> address;
    int bits;
  };
  std::vector<Network> networks_;
};

}  // namespace probe
