// A REST service that registers itself, locks each order, reloads its limits and elects a scheduler. See README.md.
#include <conclave/conclave.h>

#include <charconv>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include "order_api.h"
#include "order_store.h"

using namespace std::chrono_literals;

namespace {

void log_line(const std::string& text) { std::cerr << text + '\n'; }

// Zero if it is not a port.
std::uint16_t parse_port(std::string_view text) {
  std::uint16_t port = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), port);
  return error == std::errc() && end == text.data() + text.size() ? port : 0;
}

conclave::ConfigReloader<Limits> open_limits(const conclave::Client& client) {
  const auto partner = conclave::Fields<Partner>{}
                           .required("token", &Partner::token)
                           .optional("max_quantity", &Partner::max_quantity, conclave::between(1, 1'000'000));
  conclave::Fields<Limits> fields;
  fields.optional("max_quantity", &Limits::max_quantity, conclave::between(1, 1'000'000))
      .optional("max_in_flight", &Limits::max_in_flight, conclave::between(1, 4096))
      .optional("lock_timeout", &Limits::lock_timeout, conclave::between(100ms, 60'000ms))
      .optional("partners", &Limits::partners, partner);
  conclave::ConfigOptions<Limits> options;
  options.prefix = "config/order-service/";
  options.inherits = {"config/common/"};
  // NOLINTNEXTLINE(concurrency-mt-unsafe): nothing changes the environment
  if (const char* path = std::getenv("ORDER_SERVICE_IDENTITY_FILE")) options.identity_file = path;
  options.bind = fields;
  options.on_change = [](const auto&, const auto& now) {
    log_line("limits reloaded at revision " + std::to_string(number(now->revision)));
  };
  options.on_rejected = [](conclave::Revision, const conclave::Error& why) {
    log_line("limits rejected: " + why.message);
  };
  return conclave::ConfigReloader<Limits>::open(client, std::move(options)).or_throw();
}

// Runs on one instance at a time.
void run_scheduler(OrderStore& store, conclave::Token term, const std::stop_token& stop) {
  log_line("scheduler: elected");
  std::mutex mutex;
  std::unique_lock lock{mutex};
  while (!stop.stop_requested()) {
    if (const auto shipped = store.ship_paid(term))
      log_line("scheduler: shipped " + std::to_string(shipped) + " orders");
    std::condition_variable_any().wait_for(lock, stop, 1s, [] { return false; });
  }
}

}  // namespace

int main(int argc, char** argv) try {
  const conclave::ShutdownSignal shutdown;
  const std::uint16_t port = argc == 4 ? parse_port(argv[2]) : 0;
  if (port == 0) {
    std::cerr << "usage: order_service ADDRESS PORT DATABASE\n";
    return 2;
  }
  const std::string address = argv[1];
  const web::uri url = web::uri_builder().set_scheme("http").set_host(address).set_port(port).to_uri();

  auto options = conclave::ClientOptions::from_environment().or_throw();
  options.log = [](const conclave::LogLine& line) { log_line("conclave: " + line.text); };
  const auto client = conclave::Client::open(std::move(options)).or_throw();
  const auto session = conclave::Session::open(client, {.reopen = true}).or_throw();
  const auto limits = open_limits(client);
  OrderStore store{argv[3]};
  const OrderApi api{url, client, session, limits, store};

  const auto lead = [&](conclave::Leadership& term, const std::stop_token& stop) {
    run_scheduler(store, term.token(), stop);
  };
  const auto scheduler = conclave::Candidate::open(
                             client, {.election = "elections/order-scheduler", .value = url.to_string(), .lead = lead})
                             .or_throw();

  conclave::Registry registry{client};
  auto registration = registry.add({.service = "orders", .address = address, .port = port}).or_throw();
  log_line("listening on " + url.to_string());

  shutdown.wait();
  if (auto drained = registration.drain({.grace = 5s, .idle = [&] { return api.idle(); }}); !drained)
    log_line("the registration is left to expire: " + to_string(drained.error()));
} catch (const std::exception& e) {
  std::cerr << "order_service: " << e.what() << '\n';
  return 1;
}
