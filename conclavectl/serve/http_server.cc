#include "serve/http_server.h"

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_split.h>
#include <absl/strings/strip.h>
#include <absl/synchronization/mutex.h>
#include <arpa/inet.h>
#include <microhttpd.h>
#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <optional>
#include <stdexcept>
#include <string_view>

#include "serve/certificate.h"
#include "serve/mutex_lock.h"

namespace serve {

class Exchange::State {
 public:
  State(MHD_Connection* connection, HttpRequest received)
      : request(std::move(received)),
        descriptor(MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd),
        connection_(connection) {}

  void respond(HttpResponse response) {
    const MutexLock lock(mutex_);
    if (response_) return;
    response_ = std::move(response);
    if (suspended_) MHD_resume_connection(connection_);
  }

  MHD_Result send_or_suspend() {
    const MutexLock lock(mutex_);
    if (!response_) {
      suspended_ = true;
      MHD_suspend_connection(connection_);
      return MHD_YES;
    }
    const std::string& body = response_->shared_body ? *response_->shared_body : response_->body;
    const std::unique_ptr<MHD_Response, decltype(&MHD_destroy_response)> message(
        MHD_create_response_from_buffer(body.size(), const_cast<char*>(body.data()), MHD_RESPMEM_PERSISTENT),
        MHD_destroy_response);
    if (!message) return MHD_NO;
    for (const auto& [name, value] : response_->headers) {
      if (MHD_add_response_header(message.get(), name.c_str(), value.c_str()) == MHD_NO) return MHD_NO;
    }
    return MHD_queue_response(connection_, response_->status, message.get());
  }

  HttpRequest request;
  bool dispatched = false;  // from then on, `request` is constant
  const int descriptor;

 private:
  MHD_Connection* const connection_;
  absl::Mutex mutex_;
  std::optional<HttpResponse> response_ ABSL_GUARDED_BY(mutex_);
  bool suspended_ ABSL_GUARDED_BY(mutex_) = false;
};

Exchange::~Exchange() {
  if (state_) respond({.status = MHD_HTTP_SERVICE_UNAVAILABLE, .body = "shutting down\n"});
}

const HttpRequest& Exchange::request() const { return state_->request; }

void Exchange::respond(HttpResponse response) const { state_->respond(std::move(response)); }

// The library does not watch a suspended connection, and does not close it either.
bool Exchange::client_has_left() const {
  pollfd watched{.fd = state_->descriptor, .events = POLLRDHUP, .revents = 0};
  return ::poll(&watched, 1, 0) > 0;
}

namespace {

constexpr const char* kTlsPriorities = "NORMAL:-VERS-TLS1.0:-VERS-TLS1.1";

constexpr std::size_t kQueryParametersMax = 100;
// The library keeps a request's headers and those of its response in one buffer per connection.
constexpr std::size_t kResponseHeaderBytes = std::size_t{4} << 10U;
constexpr std::size_t kBytesPerField = 64;

// A request, from its first line on.
struct Incoming {
  Fields query = {};
  bool url_too_long = false;
  std::shared_ptr<Exchange::State> exchange = nullptr;  // set once the headers are accepted
};

std::string without_port(const std::string& host) {
  const std::size_t colon = host.find_last_not_of("0123456789");
  return colon != std::string::npos && host[colon] == ':' ? host.substr(0, colon) : host;
}

bool is_ip_address(const std::string& name) {
  in6_addr parsed{};
  if (name.starts_with('[') && name.ends_with(']'))
    return ::inet_pton(AF_INET6, name.substr(1, name.size() - 2).c_str(), &parsed) == 1;
  return ::inet_pton(AF_INET, name.c_str(), &parsed) == 1;
}

std::string peer_address(MHD_Connection* connection) {
  const sockaddr* peer = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS)->client_addr;
  std::array<char, INET6_ADDRSTRLEN> text{};
  if (::getnameinfo(peer, peer->sa_family == AF_INET6 ? sizeof(sockaddr_in6) : sizeof(sockaddr_in), text.data(),
                    text.size(), nullptr, 0, NI_NUMERICHOST) != 0)
    return {};
  return std::string(absl::StripPrefix(text.data(), "::ffff:"));
}

Fields connection_values(MHD_Connection* connection, MHD_ValueKind kind) {
  Fields values;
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

void receive_body(const HttpServer::Handler& handler, HttpRequest& request, std::string_view piece) {
  if (request.refusal || request.body_too_large) return;
  const std::size_t total = request.body.size() + piece.size();
  try {
    if (handler.admit_large_body && request.body.size() <= kSmallBodyBytesMax && total > kSmallBodyBytesMax)
      handler.admit_large_body(request);
    request.body_too_large = total > handler.body_bytes_max;
    if (!request.body_too_large) request.body += piece;
  } catch (const std::exception&) {
    request.refusal = std::current_exception();
  }
}

std::string decode_query_text(std::string text) {
  std::ranges::replace(text, '+', ' ');
  text.resize(MHD_http_unescape(text.data()));
  return text;
}

// Takes the query out of the library's buffer before the library parses it, because version 0.9.75 never responds if
// the parameters exhaust that buffer.
void* on_request_line(void* argument, const char* url, MHD_Connection* /*connection*/) {
  auto* incoming = new Incoming;
  if (url == nullptr) return incoming;
  incoming->url_too_long = std::strlen(url) > static_cast<const HttpServer::Handler*>(argument)->header_bytes_max;
  char* const mark = std::strchr(const_cast<char*>(url), '?');
  if (mark == nullptr) return incoming;
  for (const absl::string_view parameter : absl::StrSplit(mark + 1, '&', absl::SkipEmpty())) {
    if (incoming->query.size() == kQueryParametersMax) incoming->url_too_long = true;
    if (incoming->url_too_long) break;
    const std::pair<std::string, std::string> parts = absl::StrSplit(parameter, absl::MaxSplits('=', 1));
    incoming->query.emplace(decode_query_text(parts.first), decode_query_text(parts.second));
  }
  mark[1] = '\0';
  return incoming;
}

// The complete response to a request whose URL or headers exceed the limits. Empty for any other request, and before
// the end of the headers.
std::string size_refusal(const HttpServer::Handler& handler, MHD_Connection* connection, const Incoming& incoming) {
  const auto* received = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_REQUEST_HEADER_SIZE);
  if (received == nullptr || received->header_size == 0) return {};
  const auto response = [](const char* status, const std::string& body) {
    return absl::StrCat("HTTP/1.1 ", status,
                        "\r\nConnection: close\r\nContent-Type: text/plain\r\nContent-Length: ", body.size(),
                        "\r\n\r\n", body);
  };
  if (incoming.url_too_long) {
    return response("414 URI Too Long", absl::StrCat("the URL exceeds ", handler.header_bytes_max, " bytes or ",
                                                     kQueryParametersMax, " query parameters\n"));
  }
  std::size_t bytes = received->header_size;
  for (const MHD_ValueKind kind : {MHD_HEADER_KIND, MHD_COOKIE_KIND})
    bytes += kBytesPerField * static_cast<std::size_t>(MHD_get_connection_values(connection, kind, nullptr, nullptr));
  if (const char* cookies = MHD_lookup_connection_value(connection, MHD_HEADER_KIND, MHD_HTTP_HEADER_COOKIE))
    bytes += std::strlen(cookies);
  if (bytes <= handler.header_bytes_max) return {};
  return response("431 Request Header Fields Too Large",
                  absl::StrCat("the URL, headers and cookies need more than ", handler.header_bytes_max, " bytes\n"));
}

// Does not block. The text is lost if the client has left earlier responses unread.
void send_before_close(MHD_Connection* connection, const std::string& text) {
  if (const auto* tls = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_GNUTLS_SESSION)) {
    gnutls_record_send(static_cast<gnutls_session_t>(tls->tls_session), text.data(), text.size());
  } else {
    const int descriptor = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
    ::send(descriptor, text.data(), text.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
  }
}

// Called for the headers, for each piece of the body, at the end of the request, and after a suspension.
MHD_Result on_request_part(void* argument, MHD_Connection* connection, const char* path, const char* method,
                           const char* /*version*/, const char* data, std::size_t* size, void** state) {
  const auto& handler = *static_cast<const HttpServer::Handler*>(argument);
  Incoming& incoming = *static_cast<Incoming*>(*state);
  auto& exchange = incoming.exchange;
  if (!exchange) {
    if (!size_refusal(handler, connection, incoming).empty()) return MHD_NO;  // on_request_end() sends it
    exchange = std::make_shared<Exchange::State>(connection,
                                                 HttpRequest{.method = method,
                                                             .path = path,
                                                             .query = std::move(incoming.query),
                                                             .headers = connection_values(connection, MHD_HEADER_KIND),
                                                             .cookies = connection_values(connection, MHD_COOKIE_KIND),
                                                             .peer = peer_address(connection)});
    return MHD_YES;
  }
  if (*size != 0) {
    receive_body(handler, exchange->request, {data, std::exchange(*size, 0)});
    return MHD_YES;
  }
  if (!std::exchange(exchange->dispatched, true)) handler.handle(Exchange(exchange));
  return exchange->send_or_suspend();
}

// Called before the connection is closed. A request that is too large may have left the library no room for any
// response, so its refusal bypasses the library.
void on_request_end(void* argument, MHD_Connection* connection, void** state, MHD_RequestTerminationCode cause) {
  const std::unique_ptr<Incoming> incoming(static_cast<Incoming*>(std::exchange(*state, nullptr)));
  if (!incoming || incoming->exchange || cause != MHD_REQUEST_TERMINATED_WITH_ERROR) return;
  const std::string refusal = size_refusal(*static_cast<const HttpServer::Handler*>(argument), connection, *incoming);
  if (!refusal.empty()) send_before_close(connection, refusal);
}

// The library cannot replace its certificate, so each connection gets the current one before its handshake.
void on_tls_connection(void* certificate, MHD_Connection* connection, void** state,
                       MHD_ConnectionNotificationCode event) {
  if (event == MHD_CONNECTION_NOTIFY_CLOSED) {
    delete static_cast<Certificate::Credentials*>(std::exchange(*state, nullptr));
    return;
  }
  auto* credentials = new Certificate::Credentials(static_cast<const Certificate*>(certificate)->current());
  *state = credentials;
  void* session = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_GNUTLS_SESSION)->tls_session;
  gnutls_credentials_set(static_cast<gnutls_session_t>(session), GNUTLS_CRD_CERTIFICATE, credentials->get());
}

}  // namespace

std::string HttpRequest::header(const std::string& name) const {
  const auto found = headers.find(name);
  return found == headers.end() ? "" : found->second;
}

std::string HttpRequest::host_name() const { return without_port(header("host")); }

bool HttpRequest::has_allowed_host(const std::vector<std::string>& allowed_hosts) const {
  const std::string name = host_name();
  const auto matches = [&](const std::string& allowed) { return absl::EqualsIgnoreCase(name, without_port(allowed)); };
  return is_ip_address(name) || matches("localhost") || std::ranges::any_of(allowed_hosts, matches);
}

HttpServer::HttpServer(const ListenOptions& options, Handler handler)
    : handler_(std::move(handler)),
      certificate_(options.tls ? std::make_unique<Certificate>(*options.tls) : nullptr),
      listener_(open_listener(options.address, SOCK_STREAM)) {
  unsigned flags = handler_.blocks ? MHD_USE_POLL_INTERNAL_THREAD | MHD_USE_THREAD_PER_CONNECTION | MHD_USE_ITC
                                   : MHD_USE_EPOLL_INTERNAL_THREAD | MHD_ALLOW_SUSPEND_RESUME;
  std::vector<MHD_OptionItem> settings = {
      {MHD_OPTION_LISTEN_SOCKET, listener_.descriptor, nullptr},
      {MHD_OPTION_CONNECTION_LIMIT, handler_.connections_max, nullptr},
      {MHD_OPTION_CONNECTION_TIMEOUT, handler_.idle_max.count(), nullptr},
      {MHD_OPTION_CONNECTION_MEMORY_LIMIT, static_cast<std::intptr_t>(handler_.header_bytes_max + kResponseHeaderBytes),
       nullptr}};
  if (options.tls) {
    flags |= MHD_USE_TLS;
    settings.push_back({MHD_OPTION_HTTPS_MEM_CERT, 0, const_cast<char*>(options.tls->pair.certificate.c_str())});
    settings.push_back({MHD_OPTION_HTTPS_MEM_KEY, 0, const_cast<char*>(options.tls->pair.key.c_str())});
    settings.push_back({MHD_OPTION_HTTPS_PRIORITIES, 0, const_cast<char*>(kTlsPriorities)});
    settings.push_back(
        {MHD_OPTION_NOTIFY_CONNECTION, reinterpret_cast<std::intptr_t>(&on_tls_connection), certificate_.get()});
  }
  settings.push_back({MHD_OPTION_END, 0, nullptr});
  daemon_ = MHD_start_daemon(flags, 0, nullptr, nullptr, on_request_part, &handler_, MHD_OPTION_ARRAY, settings.data(),
                             MHD_OPTION_URI_LOG_CALLBACK, on_request_line, &handler_, MHD_OPTION_NOTIFY_COMPLETED,
                             on_request_end, &handler_, MHD_OPTION_END);
  if (daemon_ == nullptr) throw std::runtime_error("cannot start the HTTP server");
}

HttpServer::~HttpServer() { MHD_stop_daemon(daemon_); }

}  // namespace serve
