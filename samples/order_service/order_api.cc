#include "order_api.h"

#include <strings.h>

#include <algorithm>
#include <cctype>
#include <optional>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

namespace {

using namespace std::chrono_literals;
using web::http::http_request;
using web::http::methods;
using web::http::status_code;
using web::http::status_codes;
using web::json::value;

constexpr std::size_t kIdMax = 64;
constexpr std::size_t kBodyMax = 4096;
constexpr auto kPaymentTime = 20ms;  // of the simulated payment provider

// Sends bytes: cpprestsdk's overloads for strings and JSON cast between stream types, which UBSan rejects.
void reply(const http_request& request, status_code status, const std::string& body, const char* type) {
  web::http::http_response response{status};
  response.set_body(std::vector<unsigned char>(body.begin(), body.end()));
  response.headers().set_content_type(type);
  if (status == status_codes::Unauthorized) response.headers().add("WWW-Authenticate", "Bearer");
  request.reply(response);
}

void reply_error(const http_request& request, status_code status, const std::string& message) {
  reply(request, status, value::object({{"error", value::string(message)}}).serialize(), "application/json");
}

void reply_order(const http_request& request, status_code status, const Order& order) {
  const value body = value::object({{"id", value::string(order.id)},
                                    {"quantity", value::number(order.quantity)},
                                    {"state", value::string(order.state)}});
  reply(request, status, body.serialize(), "application/json");
}

// The ID becomes part of a lock name, so it must not contain a slash.
bool is_valid_id(const std::string& id) {
  const auto allowed = [](unsigned char c) { return std::isalnum(c) != 0 || c == '-' || c == '_'; };
  return id.size() <= kIdMax && std::all_of(id.begin(), id.end(), allowed);
}

std::optional<int> quantity_in(const pplx::task<value>& body) try {
  const value quantity = body.get().at("quantity");
  if (!quantity.is_integer() || !quantity.as_number().is_int32()) return std::nullopt;
  return quantity.as_integer();
} catch (const std::exception&) {  // not JSON, or the connection was closed
  return std::nullopt;
}

// The time depends only on the length of `given`, so that it reveals nothing about `token`.
bool is_token(std::string_view given, std::string_view token) {
  if (token.empty()) return false;
  std::size_t difference = given.size() ^ token.size();
  for (std::size_t i = 0; i < given.size(); ++i)
    difference |= static_cast<unsigned char>(given[i] ^ token[i % token.size()]);
  return difference == 0;
}

std::optional<std::string> bearer_token(const http_request& request) {
  std::string header;
  request.headers().match("Authorization", header);
  const std::string scheme = header.substr(0, header.find(' '));
  if (::strcasecmp(scheme.c_str(), "Bearer") != 0) return std::nullopt;
  return header.erase(0, header.find_first_not_of(' ', scheme.size()));
}

// Empty if the request has a token that belongs to no partner.
std::optional<int> max_quantity_for(const http_request& request, const Limits& limits) {
  const auto token = bearer_token(request);
  if (!token || limits.partners.empty()) return limits.max_quantity;
  std::optional<int> found;
  for (const auto& [name, partner] : limits.partners) {
    if (is_token(*token, partner.token)) found = partner.max_quantity;
  }
  return found;
}

}  // namespace

// One PUT request. It counts as in flight for as long as it exists.
struct OrderApi::Job {
  Job(std::atomic<int>& counter, const http_request& request, std::string id)
      : counter(counter), position(++counter), request(request), id(std::move(id)) {}
  ~Job() {
    lock.reset();  // unlocks in the background
    --counter;
  }
  Job(const Job&) = delete;
  Job& operator=(const Job&) = delete;

  std::atomic<int>& counter;
  const int position;
  const http_request request;
  const std::string id;
  int quantity = 0;
  std::optional<conclave::Lock> lock;
};

OrderApi::OrderApi(const web::uri& address, const conclave::Client& client, const conclave::Session& session,
                   const conclave::ConfigReloader<Limits>& limits, OrderStore& store)
    : client_(client), session_(session), limits_(limits), store_(store), listener_(address) {
  listener_.support([this](const http_request& request) { route(request); });  // an exception becomes status 500
  listener_.open().get();
}

OrderApi::~OrderApi() {
  stopping_.request_stop();
  listener_.close().wait();
  while (!idle()) std::this_thread::sleep_for(10ms);
}

void OrderApi::route(const http_request& request) {
  const auto path = web::uri::split_path(request.relative_uri().path());
  const bool get = request.method() == methods::GET;
  if (get && path.size() == 1 && path[0] == "metrics")
    return reply(request, status_codes::OK, client_.metrics(), "text/plain; version=0.0.4");
  if (path.size() != 2 || path[0] != "orders") return reply_error(request, status_codes::NotFound, "use /orders/ID");
  if (!is_valid_id(path[1]))
    return reply_error(request, status_codes::BadRequest, "an order ID has 1 to 64 letters, digits, '-' or '_'");
  if (request.method() == methods::PUT) return put_order(request, path[1]);
  if (!get) return reply_error(request, status_codes::MethodNotAllowed, "use GET or PUT");
  if (const auto order = store_.find(path[1])) return reply_order(request, status_codes::OK, *order);
  reply_error(request, status_codes::NotFound, "there is no order " + path[1]);
}

void OrderApi::put_order(const http_request& request, const std::string& id) {
  if (request.headers().content_length() == 0 || request.headers().content_length() > kBodyMax)
    return reply_error(request, status_codes::BadRequest, "the body needs a Content-Length of 1 to 4096 bytes");
  const auto job = std::make_shared<Job>(in_flight_, request, id);
  if (job->position > limits_.snapshot()->value.max_in_flight)
    return reply_error(request, status_codes::TooManyRequests, "too many orders are in flight; retry later");
  request.extract_json(/*ignore_content_type=*/true).then([this, job](const pplx::task<value>& body) {
    lock_order(job, body);
  });
}

void OrderApi::lock_order(const std::shared_ptr<Job>& job, const pplx::task<value>& body) {
  const auto snapshot = limits_.snapshot();
  const Limits& limits = snapshot->value;
  job->quantity = quantity_in(body).value_or(0);
  const auto max_quantity = max_quantity_for(job->request, limits);
  if (!max_quantity) return reply_error(job->request, status_codes::Unauthorized, "the bearer token is unknown");
  if (job->quantity < 1 || job->quantity > *max_quantity)
    return reply_error(job->request, status_codes::BadRequest,
                       R"(the body must be {"quantity": N} with N from 1 to )" + std::to_string(*max_quantity));

  const conclave::Mutex mutex{session_, "locks/orders/" + job->id};
  const conclave::CallOptions call{.timeout = limits.lock_timeout, .stop = stopping_.get_token()};
  conclave::nonblocking::lock(mutex, call, [this, job](conclave::Result<conclave::Lock> lock) {
    if (!lock) return reply_error(job->request, status_codes::ServiceUnavailable, lock.error().message);
    job->lock = std::move(*lock);
    pplx::create_task([this, job] {  // the SDK's callbacks run one at a time, so the work moves to the pool
      try {
        process(*job, *job->lock);
      } catch (const std::exception& e) {
        reply_error(job->request, status_codes::InternalError, e.what());
      }
    });
  });
}

// Check, pay, record. These are three separate transactions: only the lock keeps two instances from both paying.
void OrderApi::process(const Job& job, const conclave::Lock& lock) {
  const auto lock_lost = [&] {
    reply_error(job.request, status_codes::ServiceUnavailable, "the lock was lost; retry");
  };
  auto order = store_.claim(job.id, job.quantity, lock.token());
  if (!order || !lock.held()) return lock_lost();
  if (order->quantity != job.quantity)
    return reply_error(job.request, status_codes::Conflict, "order " + job.id + " exists with another quantity");
  if (order->state != "new") return reply_order(job.request, status_codes::OK, *order);

  std::this_thread::sleep_for(kPaymentTime);
  store_.record_payment(job.id, lock.token());

  if (!store_.mark_paid(job.id, lock.token())) return lock_lost();
  order->state = "paid";
  reply_order(job.request, status_codes::Created, *order);
}
