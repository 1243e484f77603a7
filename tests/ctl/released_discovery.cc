// released_discovery ENDPOINT CACHE_FILE: prints the instances of "pay". Uses only the API of 0.1.0.
#include <conclave/discovery.h>

#include <chrono>
#include <iostream>

int main(int argc, char** argv) {
  if (argc != 3) return 2;
  const auto client = conclave::Client::open({.endpoints = {argv[1]}}).or_throw();
  const auto view = conclave::Discovery::open(client, {.service = "pay", .cache_file = argv[2]}).or_throw();
  view.wait_ready({.timeout = std::chrono::seconds(30)}).or_throw();
  const auto list = view.snapshot();
  for (const conclave::Instance& instance : list->instances) {
    std::cout << instance.id << ' ' << instance.host_port() << ' ' << instance.weight
              << (instance.usable() ? " usable" : " unusable");
    for (const auto& [name, value] : instance.metadata) std::cout << ' ' << name << '=' << value;
    std::cout << '\n';
  }
}
