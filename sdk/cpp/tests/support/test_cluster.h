// A testing::Cluster of the server that was built, or of the one that CONCLAVE_TEST_SERVER names.
#pragma once

#include <cstdlib>

#include "conclave/testing.h"

namespace conclave::testing {

inline Cluster start_cluster(int members = 1) {
  const char* named = std::getenv("CONCLAVE_TEST_SERVER");
  return Cluster::start(
             {.members = members, .program = named != nullptr && *named != '\0' ? named : CONCLAVE_BUILT_SERVER})
      .or_throw();
}

}  // namespace conclave::testing
