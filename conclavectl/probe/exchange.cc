#include "probe/exchange.h"

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>
#include <absl/strings/numbers.h>
#include <absl/strings/strip.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

namespace probe {
namespace {

using conclave::Health;

constexpr std::size_t kHeaderBytesMax = 131072;
constexpr std::size_t kBodyBytesMax = 1048576;
constexpr std::size_t kHeaderOverhead = 64;  // libcurl keeps each line in a list
constexpr std::size_t kGrpcFrameBytesMax = 256;
constexpr std::size_t kGrpcPrefixBytes = 5;

bool is_shortage(long error) {
  return error == EMFILE || error == ENFILE || error == ENOBUFS || error == ENOMEM || error == EADDRNOTAVAIL;
}

// connect() returns EADDRNOTAVAIL both without a free port and without an IPv6 source address. Connecting a UDP
// socket, which sends nothing, detects the latter.
bool lacks_source_address(const curl_sockaddr& address) {
  const int descriptor = ::socket(address.family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (descriptor < 0) return false;
  const bool lacks = ::connect(descriptor, &address.addr, address.addrlen) != 0 && errno == EADDRNOTAVAIL;
  ::close(descriptor);
  return lacks;
}

// For an uncompressed message of less than 64 KiB.
std::string grpc_prefix(std::size_t size) { return {0, 0, 0, static_cast<char>(size >> 8), static_cast<char>(size)}; }

}  // namespace

Exchange::Exchange(const Target& target, const std::vector<IpAddress>& addresses, const char* ca_bundle) {
  auto url = Url::parse(target.url);
  if (!url || !curl_ || !dns_cache_) {
    ready_ = false;
    return;
  }
  protocol_ = url->protocol();
  pin(*url, addresses);
  for (const auto& [name, values] : target.headers) {
    for (const std::string& value : values)  // "Name;" is libcurl's syntax for an empty value
      append(headers_, name + (value.find_first_not_of(' ') == std::string::npos ? ";" : ": " + value));
  }
  if (url->get(CURLUPART_SCHEME) == "https") prepare_tls(target, *url, ca_bundle);
  if (protocol_ == Protocol::kTcp) {
    set(CURLOPT_CONNECT_ONLY, 1L);
  } else if (protocol_ == Protocol::kGrpc) {
    prepare_grpc(*url);
  } else {
    set(CURLOPT_CUSTOMREQUEST, target.method.c_str());
    set(CURLOPT_NOBODY, target.method == "HEAD" ? 1L : 0L);
  }
  set(CURLOPT_URL, url->get(CURLUPART_URL).c_str());
  set(CURLOPT_HTTPHEADER, headers_.get());
  set(CURLOPT_USERAGENT, "conclavectl");
  set(CURLOPT_NOSIGNAL, 1L);
  // The runner enforces the timeout. libcurl divides this one among the addresses.
  set(CURLOPT_CONNECTTIMEOUT_MS, static_cast<long>(target.timeout.count()));
  set(CURLOPT_HEADERFUNCTION, &on_header);
  set(CURLOPT_HEADERDATA, this);
  set(CURLOPT_WRITEFUNCTION, &on_body);
  set(CURLOPT_WRITEDATA, this);
}

void Exchange::append(List& list, const std::string& line) {
  curl_slist* const first = curl_slist_append(list.get(), line.c_str());
  ready_ &= first != nullptr;
  if (!list) list.reset(first);
}

// Every host maps to a placeholder name, which has the addresses in a DNS cache that only this transfer uses.
void Exchange::pin(const Url& url, const std::vector<IpAddress>& addresses) {
  const std::string placeholder = "probe.invalid:" + url.get(CURLUPART_PORT, CURLU_DEFAULT_PORT);
  std::string entry = placeholder + ":";
  for (const IpAddress& address : addresses)
    entry += is_ipv4(address) ? format_ip(address) + "," : "[" + format_ip(address) + "],";
  entry.pop_back();
  append(addresses_, entry);
  append(connect_to_, "::" + placeholder);
  ready_ &= curl_share_setopt(dns_cache_.get(), CURLSHOPT_SHARE, CURL_LOCK_DATA_DNS) == CURLSHE_OK;
  set(CURLOPT_SHARE, dns_cache_.get());
  set(CURLOPT_RESOLVE, addresses_.get());
  set(CURLOPT_CONNECT_TO, connect_to_.get());
  set(CURLOPT_PROXY, "");
  set(CURLOPT_FRESH_CONNECT, 1L);
  set(CURLOPT_FORBID_REUSE, 1L);
  set(CURLOPT_OPENSOCKETFUNCTION, &open_socket);
  set(CURLOPT_OPENSOCKETDATA, this);
}

void Exchange::prepare_tls(const Target& target, Url& url, const char* ca_bundle) {
  set(CURLOPT_CAINFO, ca_bundle);
  set(CURLOPT_SSL_SESSIONID_CACHE, 0L);
  if (target.tls_skip_verify) {
    set(CURLOPT_SSL_VERIFYPEER, 0L);
    set(CURLOPT_SSL_VERIFYHOST, 0L);
  }
  if (target.tls_server_name.empty()) return;
  // libcurl takes the server name from the URL. It sends only the first Host header, so the target's own one wins.
  const std::string port = url.get(CURLUPART_PORT);
  append(headers_, "Host: " + url.get(CURLUPART_HOST) + (port.empty() ? "" : ":" + port));
  ready_ &= url.set(CURLUPART_HOST, target.tls_server_name.c_str());
}

void Exchange::prepare_grpc(Url& url) {
  const std::string service = url.get(CURLUPART_PATH).erase(0, 1);
  std::string message = "\x0a";  // HealthCheckRequest.service, followed by its length as a varint
  std::size_t size = service.size();
  for (; size >= 0x80; size >>= 7) message += static_cast<char>(size | 0x80);
  message += static_cast<char>(size) + service;
  const std::string frame = grpc_prefix(message.size()) + message;
  ready_ &= url.set(CURLUPART_PATH, "/grpc.health.v1.Health/Check");
  append(headers_, "Content-Type: application/grpc");
  append(headers_, "TE: trailers");
  const bool tls = url.get(CURLUPART_SCHEME) == "https";
  set(CURLOPT_HTTP_VERSION, long{tls ? CURL_HTTP_VERSION_2TLS : CURL_HTTP_VERSION_2_PRIOR_KNOWLEDGE});
  set(CURLOPT_POSTFIELDSIZE, static_cast<long>(frame.size()));
  set(CURLOPT_COPYPOSTFIELDS, frame.data());
}

curl_socket_t Exchange::open_socket(void* self, curlsocktype, curl_sockaddr* address) {
  if (address->family == AF_INET6 && lacks_source_address(*address)) return CURL_SOCKET_BAD;
  const int descriptor = ::socket(address->family, address->socktype | SOCK_CLOEXEC, address->protocol);
  if (descriptor < 0 && is_shortage(errno)) static_cast<Exchange*>(self)->lacked_socket_ = true;
  return descriptor;
}

std::size_t Exchange::on_header(char* data, std::size_t, std::size_t size, void* self) {
  Exchange& exchange = *static_cast<Exchange*>(self);
  absl::string_view line(data, size);
  if (absl::StartsWithIgnoreCase(line, "location:"))
    exchange.location_ = std::string(absl::StripAsciiWhitespace(line.substr(line.find(':') + 1)));
  if (unsigned status = 0; absl::ConsumePrefix(&line, "grpc-status:") && absl::SimpleAtoi(line, &status))
    exchange.grpc_status_ = status;
  exchange.header_bytes_ += size + kHeaderOverhead;
  return exchange.header_bytes_ > kHeaderBytesMax ? 0 : size;
}

// Returning 0 ends the transfer with CURLE_WRITE_ERROR. An HTTP body is read only so that the target can finish it.
std::size_t Exchange::on_body(char* data, std::size_t, std::size_t size, void* self) {
  Exchange& exchange = *static_cast<Exchange*>(self);
  if (exchange.protocol_ != Protocol::kGrpc) return (exchange.body_bytes_ += size) > kBodyBytesMax ? 0 : size;
  if (exchange.grpc_frame_.size() + size > kGrpcFrameBytesMax) return 0;
  exchange.grpc_frame_.append(data, size);
  return size;
}

long Exchange::http_status() const {
  long status = 0;
  curl_easy_getinfo(curl_.get(), CURLINFO_RESPONSE_CODE, &status);
  return status;
}

std::string Exchange::location() const {
  const long status = http_status();
  const bool redirects = (status >= 301 && status <= 303) || status == 307 || status == 308;
  return redirects && protocol_ == Protocol::kHttp ? location_ : "";
}

// Besides causing a timeout, a late request may find its connection closed, with or without status 408.
bool Exchange::delay_explains(CURLcode code) const {
  if (code == CURLE_OK || code == CURLE_WRITE_ERROR) return http_status() == 408;
  long error = 0;
  curl_easy_getinfo(curl_.get(), CURLINFO_OS_ERRNO, &error);
  return code != CURLE_PEER_FAILED_VERIFICATION && (code != CURLE_COULDNT_CONNECT || error != ECONNREFUSED);
}

// CURLE_OUT_OF_MEMORY is no shortage: a target can cause it with one long header.
Outcome Exchange::outcome(CURLcode code, bool delayed) const {
  if (body_bytes_ != 0) code = CURLE_OK;  // the status decides, however the body ends
  long error = 0;
  curl_easy_getinfo(curl_.get(), CURLINFO_OS_ERRNO, &error);
  const bool unconnected = code == CURLE_COULDNT_CONNECT || code == CURLE_OPERATION_TIMEDOUT;
  const bool local = (unconnected && (lacked_socket_ || is_shortage(error))) || code == CURLE_SSL_CACERT_BADFILE ||
                     (delayed && delay_explains(code));
  long connections = 0;
  curl_easy_getinfo(curl_.get(), CURLINFO_NUM_CONNECTS, &connections);
  using Contact = Outcome::Contact;
  auto contact = connections != 0 ? Contact::kAccepted : error == ECONNREFUSED ? Contact::kRefused : Contact::kNone;
  if (code == CURLE_GOT_NOTHING || code == CURLE_RECV_ERROR || code == CURLE_SEND_ERROR) contact = Contact::kRefused;
  if (code == CURLE_OK || code == CURLE_WRITE_ERROR) contact = Contact::kResponse;
  return {.kind = local ? Outcome::Kind::kInconclusive : Outcome::Kind::kProbed,
          .health = health(code),
          .contact = contact,
          .remote = connections != 0 && text_of(CURLINFO_LOCAL_IP) != text_of(CURLINFO_PRIMARY_IP)};
}

std::string Exchange::text_of(CURLINFO item) const {
  const char* text = nullptr;
  curl_easy_getinfo(curl_.get(), item, &text);
  return text != nullptr ? text : "";
}

Health Exchange::health(CURLcode code) const {
  if (header_bytes_ > kHeaderBytesMax) return Health::critical("the response headers are too large");
  if (code != CURLE_OK && code != CURLE_WRITE_ERROR) return Health::critical(curl_easy_strerror(code));
  if (protocol_ == Protocol::kTcp) return Health::passing();
  const long status = http_status();
  const std::string reason = "HTTP status " + std::to_string(status);
  if (protocol_ == Protocol::kGrpc) return status == 200 ? grpc_health() : Health::critical(reason);
  if (status >= 200 && status < 300) return Health::passing();
  return status == 429 ? Health::warning(reason) : Health::critical(reason);
}

Health Exchange::grpc_health() const {
  if (grpc_status_ && *grpc_status_ != 0) return Health::critical("gRPC status " + std::to_string(*grpc_status_));
  const std::string message = grpc_frame_.substr(std::min(kGrpcPrefixBytes, grpc_frame_.size()));
  if (!grpc_status_ || !grpc_frame_.starts_with(grpc_prefix(message.size())))
    return Health::critical("malformed gRPC response");
  // HealthCheckResponse.status = SERVING
  return message.starts_with("\x08\x01") ? Health::passing() : Health::critical("the gRPC service is not serving");
}

}  // namespace probe
