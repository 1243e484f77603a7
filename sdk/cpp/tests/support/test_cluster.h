// A testing::Cluster of the server that was built, or of the one that CONCLAVE_TEST_SERVER names.
#pragma once

#include "conclave/testing.h"
#include "support/test_server.h"

namespace conclave::testing {

inline Cluster start_cluster(int members = 1) {
  return Cluster::start({.members = members, .program = server_program()}).or_throw();
}

}  // namespace conclave::testing
