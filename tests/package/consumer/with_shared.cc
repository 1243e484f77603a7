// Nobody answers at port 1: the call must say so, in time, and the program must end.
#include <conclave/conclave.h>

#include <chrono>

int main() {
  auto client = conclave::Client::open({.endpoints = {"http://localhost:1", "http://127.0.0.1:1"}});
  if (!client) return 1;
  const auto value = client->get("key", {.call = {.timeout = std::chrono::milliseconds(200)}});
  return !value && value.error().code == conclave::Code::kUnavailable ? 0 : 2;
}
