#include "peer/address.h"

#include <charconv>

#include "base/url.h"

namespace peer {

Result<Address> parse_url(std::string_view url) {
  const auto refuse = [&](Code code, const char* why) {
    return fail(code, "peer URL \"" + std::string(url) + "\": " + why);
  };
  const auto parsed = ::parse_url(url.ends_with('/') ? url.substr(0, url.size() - 1) : url);
  if (!parsed) return fail(Code::kInvalidArgument, "invalid peer URL: " + parsed.error().message);
  if (parsed->is_secure()) {
    return refuse(Code::kUnimplemented, "TLS between members is not supported yet; use http://host:port");
  }
  if (parsed->is_socket())
    return refuse(Code::kUnimplemented, "members reach each other over TCP; use http://host:port");
  return Address{.host = parsed->host, .port = std::to_string(parsed->port)};
}

std::string to_text(const Tcp::endpoint& endpoint) {
  const std::string host = endpoint.address().to_string();
  return (endpoint.address().is_v6() ? "[" + host + "]" : host) + ":" + std::to_string(endpoint.port());
}

std::string remote_text(const Tcp::socket& socket) {
  boost::system::error_code error;
  const Tcp::endpoint endpoint = socket.remote_endpoint(error);
  return error ? "unknown" : to_text(endpoint);
}

std::string id_text(uint64_t id) {
  char text[16];
  const auto end = std::to_chars(text, text + sizeof(text), id, 16).ptr;
  return {text, end};
}

}  // namespace peer
