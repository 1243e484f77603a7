#include "conclave_c/client.h"

#include <memory>

#include "binding.h"
#include "conclave/nonblocking.h"
#include "handles.h"

using namespace conclave::c;
using conclave::Client;
using conclave::ClientOptions;
using conclave::Status;

namespace {

static_assert(static_cast<int>(conclave::LogLevel::kError) == CONCLAVE_LOG_ERROR);
static_assert(static_cast<int>(conclave::ConnectionState::kClosed) == CONCLAVE_CLOSED);
static_assert(static_cast<int>(conclave::ConnectionState::kServingFromCache) == CONCLAVE_SERVING_FROM_CACHE);

constexpr std::int64_t kThreadsMax = 64;

conclave::Result<ClientOptions> options_from(const conclave_client_options& given) {
  if (given.callback_threads < 1 || given.callback_threads > kThreadsMax)
    return conclave::fail(conclave::Code::kInvalidArgument, "callback_threads: must be 1 to 64");
  auto base = given.use_environment != 0 ? ClientOptions::from_environment() : ClientOptions{.endpoints = {""}};
  if (!base) return base;
  ClientOptions options = std::move(*base);
  const auto take = [](std::string& option, conclave_str value) {
    if (value.size != 0) option = text(value);
  };
  if (given.endpoints.size != 0) options.endpoints = {text(given.endpoints)};  // open() splits the list
  take(options.key_prefix, given.key_prefix);
  if (given.call_timeout_ms != -1) options.call_timeout = std::chrono::milliseconds(given.call_timeout_ms);
  options.callback_threads = static_cast<int>(given.callback_threads);
  take(options.tls.ca_file, given.ca_file);
  take(options.tls.cert_file, given.cert_file);
  take(options.tls.key_file, given.key_file);
  take(options.tls.server_name, given.server_name);
  take(options.user, given.user_name);
  take(options.password, given.password);
  if (!options.password.empty()) options.password_file.clear();
  take(options.password_file, given.password_file);
  options.follow_members = options.follow_members || given.follow_members != 0;
  options.quiet = options.quiet || given.quiet != 0;
  if (given.on_state != nullptr) {
    options.on_state = [on_state = given.on_state, user = given.user](conclave::ConnectionState state,
                                                                      const std::string& why) {
      on_state(static_cast<conclave_connection_state>(state), borrow(std::string_view(why)), user);
    };
  }
  if (given.log != nullptr) {
    options.log = [log = given.log, user = given.user](const conclave::LogLine& line) {
      log(static_cast<conclave_log_level>(line.level), borrow(std::string_view(line.text)), user);
    };
  }
  return options;
}

}  // namespace

conclave_code conclave_client_open(const conclave_client_options* options, conclave_client** client,
                                   conclave_error* error) {
  if (client != nullptr) *client = nullptr;
  return guarded({{"client", client}}, error, [&]() -> Status {
    auto read = options_of<conclave_client_options>(options, CONCLAVE_CLIENT_OPTIONS_INIT, "conclave_client_options");
    if (!read) return conclave::fail(std::move(read.error()));
    auto wanted = options != nullptr ? options_from(*read) : ClientOptions::from_environment();
    if (!wanted) return conclave::fail(std::move(wanted.error()));
    auto opened = Client::open(std::move(*wanted));
    if (!opened) return conclave::fail(std::move(opened.error()));
    if (read->inline_done != 0) conclave::nonblocking::complete_inline(*opened);
    *client = new conclave_client{std::move(*opened)};
    return {};
  });
}

conclave_connection_state conclave_client_state(const conclave_client* client) {
  return client != nullptr ? static_cast<conclave_connection_state>(client->client.state()) : CONCLAVE_CLOSED;
}

struct conclave_metrics {
  std::string text;
};

conclave_metrics* conclave_client_metrics(const conclave_client* client) {
  return client != nullptr ? new conclave_metrics{client->client.metrics()} : nullptr;
}
conclave_str conclave_metrics_text(const conclave_metrics* metrics) {
  return metrics != nullptr ? borrow(std::string_view(metrics->text)) : conclave_str{};
}
void conclave_metrics_free(conclave_metrics* metrics) { delete metrics; }

conclave_code conclave_client_close(conclave_client* client, int64_t timeout_ms, conclave_error* error) {
  return guarded({{"client", client}}, error, [&]() -> Status { return client->client.close(call_of(timeout_ms)); });
}

void conclave_client_free(conclave_client* client) { delete client; }
