// The authenticated caller of a request.
#pragma once

#include <cstdint>
#include <string>

namespace auth {

struct Identity {
  std::string user = {};  // empty: anonymous
  // The auth revision at which the token was issued. 0 for a client certificate, which a password change cannot revoke.
  uint64_t revision = 0;
};

}  // namespace auth
