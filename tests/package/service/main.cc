// service SERVER_PROGRAM: starts a server, then registers, locks and reloads its configuration.
#include <conclave/conclave.h>
#include <conclave/testing.h>

#include <chrono>
#include <future>
#include <iostream>

struct Settings {
  int workers = 4;
};

int main(int argc, char** argv) try {
  using namespace std::chrono_literals;
  if (argc != 2) return 2;
  std::promise<int> reloaded;
  auto cluster = conclave::testing::Cluster::start({.program = argv[1]}).or_throw();
  auto client = conclave::Client::open(cluster.options()).or_throw();

  conclave::Registry registry{client};
  auto self = registry.add({.service = "orders", .address = "127.0.0.1", .port = 8080}).or_throw();
  self.wait_ready({.timeout = 30s}).or_throw();
  auto orders = conclave::Discovery::open(client, {.service = "orders"}).or_throw();
  orders.wait_ready({.timeout = 30s}).or_throw();
  std::cout << "registered " << orders.pick().or_throw().instance().host_port() << '\n';

  auto session = conclave::Session::open(client).or_throw();
  const conclave::Mutex mutex{session, "locks/orders/42"};
  auto lock = mutex.lock({.timeout = 30s}).or_throw();
  std::cout << "locked " << lock.held() << '\n';

  conclave::Fields<Settings> fields;
  fields.optional("workers", &Settings::workers);
  conclave::ConfigOptions<Settings> options;
  options.prefix = "config/orders/";
  options.bind = fields;
  options.on_change = [&](const auto&, const auto& now) {
    if (now->value.workers != Settings{}.workers) reloaded.set_value(now->value.workers);
  };
  auto config = conclave::ConfigReloader<Settings>::open(client, options).or_throw();
  client.put("config/orders/workers", "16").or_throw();
  auto workers = reloaded.get_future();
  if (workers.wait_for(30s) != std::future_status::ready) return 1;
  std::cout << "reloaded " << workers.get() << '\n';
} catch (const conclave::Exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
