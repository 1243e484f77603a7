#include "http/beast/request_text.h"

#include "http/beast/answer.h"
#include "runtime/random.h"

namespace conclave::inline v1::internal {

std::string request_text(const HttpExchange& exchange, const std::string& authority) {
  const StreamRequest& request = exchange.request();
  std::string text;
  text.reserve(256 + request.head.size());
  text.append(request.get ? "GET " : "POST ").append(request.path).append(" HTTP/1.1\r\nHost: ").append(authority);
  if (request.get) return text.append("\r\n\r\n");
  text += "\r\nContent-Type: application/json\r\n";
  if (request.open_ended) {
    text += "Transfer-Encoding: chunked\r\n";
  } else {
    text.append("Content-Length: ").append(std::to_string(request.head.size() + request.tail.size())).append("\r\n");
  }
  for (const auto& [name, value] : exchange.headers()) text.append(name).append(": ").append(value).append("\r\n");
  // Without "close", etcd's HTTP server discards the unread part of the body when it begins to respond.
  if (exchange.lasting()) text.append("Connection: close, ").append(kDuplexOption).append("\r\n");
  text += "\r\n";
  text += request.open_ended ? body_piece(request, request.head) : request.head;
  return text;
}

std::string body_piece(const StreamRequest& request, std::string_view bytes) {
  if (!request.open_ended || bytes.empty()) return std::string(bytes);  // an empty chunk would end the body
  return hex(bytes.size()).append("\r\n").append(bytes).append("\r\n");
}

}  // namespace conclave::inline v1::internal
