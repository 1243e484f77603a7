// A C++17 program that registers itself, reads its configuration and counts a batch of orders under a lock.
//
//   cxx17_program      endpoints from CONCLAVE_ENDPOINTS, else http://127.0.0.1:2379
#include <exception>
#include <iostream>
#include <string>

#include "coordination.h"

static_assert(__cplusplus == 201703L, "linking the SDK privately leaves this program's standard as it is");

int main() try {
  const Coordination coordination("billing", "127.0.0.1", 8080);
  const std::string total = coordination.update_locked("billing/orders", [&](const std::string& before) {
    return std::to_string((before.empty() ? 0 : std::stol(before)) + coordination.batch());
  });
  std::cout << "counted " << total << " orders\n";
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
