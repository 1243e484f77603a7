// The REST interface. No thread waits for a lock: cpprestsdk runs all sockets and handlers on one pool of 40 threads.
#pragma once

#include <conclave/conclave.h>
#include <cpprest/http_listener.h>

#include <atomic>
#include <chrono>
#include <map>
#include <memory>
#include <string>

#include "order_store.h"

// A caller that sends "Authorization: Bearer TOKEN" and has its own limit.
struct Partner {
  std::string token;
  int max_quantity = 1000;
};

// Reloaded from config/common/ and config/order-service/.
struct Limits {
  int max_quantity = 100;
  int max_in_flight = 256;  // orders per instance; more get 429
  std::chrono::milliseconds lock_timeout = std::chrono::seconds(10);
  std::map<std::string, Partner> partners;
};

class OrderApi {
 public:
  // Starts listening. The references must outlive this object.
  OrderApi(const web::uri& address, const conclave::Client& client, const conclave::Session& session,
           const conclave::ConfigReloader<Limits>& limits, OrderStore& store);
  // Stops listening, cancels lock waits and waits for the orders in flight.
  ~OrderApi();
  OrderApi(const OrderApi&) = delete;
  OrderApi& operator=(const OrderApi&) = delete;

  bool idle() const { return in_flight_ == 0; }

 private:
  struct Job;

  void route(const web::http::http_request& request);
  void put_order(const web::http::http_request& request, const std::string& id);
  void lock_order(const std::shared_ptr<Job>& job, const pplx::task<web::json::value>& body);
  void process(const Job& job, const conclave::Lock& lock);

  const conclave::Client& client_;
  const conclave::Session& session_;
  const conclave::ConfigReloader<Limits>& limits_;
  OrderStore& store_;
  std::atomic<int> in_flight_{0};
  std::stop_source stopping_;
  web::http::experimental::listener::http_listener listener_;
};
