#include "console/backend/http_server.h"

#include <absl/strings/ascii.h>
#include <microhttpd.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <stdexcept>
#include <string_view>
#include <system_error>

namespace console {
namespace {

constexpr unsigned kConnectionsMax = 256;
constexpr unsigned kIdleSeconds = 30;
constexpr std::size_t kHeaderBytesMax = std::size_t{128} << 10U;
constexpr const char* kTlsPriorities = "NORMAL:-VERS-TLS1.0:-VERS-TLS1.1";

struct Listener {
  int descriptor = -1;
  std::uint16_t port = 0;
  bool is_loopback = false;
};

Listener open_listener(const ListenOptions& options) {
  const std::string port = std::to_string(options.port);
  const std::string action = "cannot listen on " + options.host + " port " + port;
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int error = ::getaddrinfo(options.host.c_str(), port.c_str(), &hints, &found); error != 0)
    throw std::runtime_error(action + ": " + ::gai_strerror(error));
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> address(found, ::freeaddrinfo);
  const int descriptor = ::socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  const int on = 1;
  if (descriptor < 0 || ::setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
      ::bind(descriptor, address->ai_addr, address->ai_addrlen) != 0 || ::listen(descriptor, SOMAXCONN) != 0 ||
      ::getsockname(descriptor, address->ai_addr, &address->ai_addrlen) != 0) {
    const int error = errno;
    if (descriptor >= 0) ::close(descriptor);
    throw std::system_error(error, std::generic_category(), action);
  }
  if (address->ai_family == AF_INET6) {
    const auto* bound = reinterpret_cast<const sockaddr_in6*>(address->ai_addr);
    return {descriptor, ntohs(bound->sin6_port), IN6_IS_ADDR_LOOPBACK(&bound->sin6_addr) != 0};
  }
  const auto* bound = reinterpret_cast<const sockaddr_in*>(address->ai_addr);
  return {descriptor, ntohs(bound->sin_port), ntohl(bound->sin_addr.s_addr) >> 24U == IN_LOOPBACKNET};
}

std::map<std::string, std::string> connection_values(MHD_Connection* connection, MHD_ValueKind kind) {
  std::map<std::string, std::string> values;
  const auto add = [](void* target, MHD_ValueKind of, const char* name, std::size_t name_size, const char* value,
                      std::size_t value_size) {
    std::string key(name, name_size);
    if (of == MHD_HEADER_KIND) absl::AsciiStrToLower(&key);
    static_cast<decltype(values)*>(target)->emplace(key, value == nullptr ? "" : std::string(value, value_size));
    return MHD_YES;
  };
  MHD_get_connection_values_n(connection, kind, add, &values);
  return values;
}

MHD_Result send_response(MHD_Connection* connection, HttpResponse response) {
  const std::unique_ptr<MHD_Response, decltype(&MHD_destroy_response)> message(
      MHD_create_response_from_buffer(response.body.size(), response.body.data(), MHD_RESPMEM_MUST_COPY),
      MHD_destroy_response);
  if (!message) return MHD_NO;
  for (const auto& [name, value] : response.headers) {
    if (MHD_add_response_header(message.get(), name.c_str(), value.c_str()) == MHD_NO) return MHD_NO;
  }
  return MHD_queue_response(connection, response.status, message.get());
}

void receive_body(const HttpServer::Handler& handler, HttpRequest& request, std::string_view piece) {
  if (request.refusal || request.body_too_large) return;
  const std::size_t total = request.body.size() + piece.size();
  try {
    if (request.body.size() <= kSmallBodyBytesMax && total > kSmallBodyBytesMax) handler.admit_large_body(request);
    request.body_too_large = total > kBodyBytesMax;
    if (!request.body_too_large) request.body += piece;
  } catch (const std::exception&) {
    request.refusal = std::current_exception();
  }
}

// Called once for the headers, once for each piece of the body, and once at the end of the request.
MHD_Result on_request_part(void* argument, MHD_Connection* connection, const char* path, const char* method,
                           const char* /*version*/, const char* data, std::size_t* size, void** state) {
  if (*state == nullptr) {
    *state = new HttpRequest{.method = method,
                             .path = path,
                             .query = connection_values(connection, MHD_GET_ARGUMENT_KIND),
                             .headers = connection_values(connection, MHD_HEADER_KIND),
                             .cookies = connection_values(connection, MHD_COOKIE_KIND)};
    return MHD_YES;
  }
  auto& request = *static_cast<HttpRequest*>(*state);
  const auto& handler = *static_cast<const HttpServer::Handler*>(argument);
  if (*size == 0) return send_response(connection, handler.respond(request));
  receive_body(handler, request, {data, *size});
  *size = 0;
  return MHD_YES;
}

void on_request_end(void* /*argument*/, MHD_Connection* /*connection*/, void** state,
                    MHD_RequestTerminationCode /*cause*/) {
  delete static_cast<HttpRequest*>(std::exchange(*state, nullptr));
}

}  // namespace

std::string HttpRequest::header(const std::string& name) const {
  const auto found = headers.find(name);
  return found == headers.end() ? "" : found->second;
}

HttpServer::HttpServer(const ListenOptions& options, Handler handler) : handler_(std::move(handler)) {
  const Listener listener = open_listener(options);
  port_ = listener.port;
  is_loopback_ = listener.is_loopback;
  unsigned flags = MHD_USE_POLL_INTERNAL_THREAD | MHD_USE_THREAD_PER_CONNECTION | MHD_USE_ITC;
  std::vector<MHD_OptionItem> settings = {{MHD_OPTION_LISTEN_SOCKET, listener.descriptor, nullptr},
                                          {MHD_OPTION_CONNECTION_LIMIT, kConnectionsMax, nullptr},
                                          {MHD_OPTION_CONNECTION_TIMEOUT, kIdleSeconds, nullptr},
                                          {MHD_OPTION_CONNECTION_MEMORY_LIMIT, kHeaderBytesMax, nullptr}};
  if (!options.certificate.empty()) {
    flags |= MHD_USE_TLS;
    settings.push_back({MHD_OPTION_HTTPS_MEM_CERT, 0, const_cast<char*>(options.certificate.c_str())});
    settings.push_back({MHD_OPTION_HTTPS_MEM_KEY, 0, const_cast<char*>(options.key.c_str())});
    settings.push_back({MHD_OPTION_HTTPS_PRIORITIES, 0, const_cast<char*>(kTlsPriorities)});
  }
  settings.push_back({MHD_OPTION_END, 0, nullptr});
  daemon_ = MHD_start_daemon(flags, 0, nullptr, nullptr, on_request_part, &handler_, MHD_OPTION_ARRAY, settings.data(),
                             MHD_OPTION_NOTIFY_COMPLETED, on_request_end, nullptr, MHD_OPTION_END);
  if (daemon_ != nullptr) return;
  throw std::runtime_error(options.certificate.empty()
                               ? "cannot start the HTTP server"
                               : "cannot start TLS: the certificate and the key must be PEM files that belong "
                                 "together, and the key must have no password");
}

HttpServer::~HttpServer() { MHD_stop_daemon(daemon_); }

}  // namespace console
