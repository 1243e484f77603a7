#include "conclave_c/client.h"

#include <memory>

#include "binding.h"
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

conclave::Result<ClientOptions> options_from(const conclave_client_options* given) {
  if (given == nullptr) return ClientOptions::from_environment();
  auto read = options_of<conclave_client_options>(given, CONCLAVE_CLIENT_OPTIONS_INIT, "conclave_client_options");
  if (!read) return conclave::fail(std::move(read.error()));
  if (read->callback_threads < 1 || read->callback_threads > kThreadsMax)
    return conclave::fail(conclave::Code::kInvalidArgument, "callback_threads: must be 1 to 64");
  auto base = read->use_environment != 0 ? ClientOptions::from_environment() : ClientOptions{.endpoints = {""}};
  if (!base) return base;
  ClientOptions options = std::move(*base);
  const auto take = [](std::string& option, conclave_str value) {
    if (value.size != 0) option = text(value);
  };
  if (read->endpoints.size != 0) options.endpoints = {text(read->endpoints)};  // open() splits the list
  take(options.key_prefix, read->key_prefix);
  if (read->call_timeout_ms != -1) options.call_timeout = std::chrono::milliseconds(read->call_timeout_ms);
  options.callback_threads = static_cast<int>(read->callback_threads);
  take(options.tls.ca_file, read->ca_file);
  take(options.tls.cert_file, read->cert_file);
  take(options.tls.key_file, read->key_file);
  take(options.tls.server_name, read->server_name);
  take(options.user, read->user_name);
  take(options.password, read->password);
  if (!options.password.empty()) options.password_file.clear();
  take(options.password_file, read->password_file);
  options.follow_members = options.follow_members || read->follow_members != 0;
  options.quiet = options.quiet || read->quiet != 0;
  if (read->on_state != nullptr) {
    options.on_state = [on_state = read->on_state, user = read->user](conclave::ConnectionState state,
                                                                      const std::string& why) {
      on_state(static_cast<conclave_connection_state>(state), borrow(std::string_view(why)), user);
    };
  }
  if (read->log != nullptr) {
    options.log = [log = read->log, user = read->user](const conclave::LogLine& line) {
      log(static_cast<conclave_log_level>(line.level), borrow(std::string_view(line.text)), user);
    };
  }
  return options;
}

}  // namespace

conclave_code conclave_client_open(const conclave_client_options* options, conclave_client** client,
                                   conclave_error* error) {
  if (client != nullptr) *client = nullptr;
  return guarded(error, [&]() -> Status {
    if (auto given = need({{"client", client}}); !given) return given;
    auto read = options_from(options);
    if (!read) return conclave::fail(std::move(read.error()));
    auto opened = Client::open(std::move(*read));
    if (!opened) return conclave::fail(std::move(opened.error()));
    *client = new conclave_client{std::move(*opened)};
    return {};
  });
}

conclave_connection_state conclave_client_state(const conclave_client* client) {
  return client != nullptr ? static_cast<conclave_connection_state>(client->client.state()) : CONCLAVE_CLOSED;
}

conclave_code conclave_client_close(conclave_client* client, int64_t timeout_ms, conclave_error* error) {
  return guarded(error, [&]() -> Status {
    if (auto given = need({{"client", client}}); !given) return given;
    return client->client.close(call_of(timeout_ms));
  });
}

void conclave_client_free(conclave_client* client) { delete client; }
