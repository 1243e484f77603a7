#include "bench/grpc/client.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <vector>

namespace bench {
namespace {

constexpr size_t kPrefixBytes = 5;
constexpr int32_t kWindow = 1 << 30;  // the server decides how much waits

nghttp2_nv header(std::string_view name, std::string_view value) {
  const auto bytes = [](std::string_view text) { return reinterpret_cast<uint8_t*>(const_cast<char*>(text.data())); };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

std::string framed(const google::protobuf::Message& message) {
  const size_t size = message.ByteSizeLong();
  std::string out(1, '\0');
  for (const int shift : {24, 16, 8, 0}) out += static_cast<char>(size >> shift & 0xff);
  return out + message.SerializeAsString();
}

}  // namespace

void give_up(const std::string& why) {
  std::fprintf(stderr, "%s\n", why.c_str());
  std::exit(1);
}

Connection::Connection(uint16_t port) : socket_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  if (::connect(socket_, reinterpret_cast<sockaddr*>(&address), sizeof(address)) != 0) give_up("no server there");
  const int on = 1;
  ::setsockopt(socket_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  nghttp2_session_callbacks* callbacks = nullptr;
  nghttp2_session_callbacks_new(&callbacks);
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(
      callbacks, [](nghttp2_session*, uint8_t, int32_t id, const uint8_t* data, size_t size, void* user) {
        static_cast<Connection*>(user)->on_data(id, {reinterpret_cast<const char*>(data), size});
        return 0;
      });
  nghttp2_session_callbacks_set_on_header_callback(
      callbacks, [](nghttp2_session*, const nghttp2_frame*, const uint8_t* name, size_t name_size, const uint8_t* value,
                    size_t value_size, uint8_t, void*) {
        const std::string_view key(reinterpret_cast<const char*>(name), name_size);
        const std::string_view text(reinterpret_cast<const char*>(value), value_size);
        if (key == "grpc-status" && text != "0") give_up("a call failed with " + std::string(text));
        return 0;
      });
  nghttp2_session_callbacks_set_on_stream_close_callback(callbacks,
                                                         [](nghttp2_session*, int32_t id, uint32_t, void* user) {
                                                           static_cast<Connection*>(user)->calls_.erase(id);
                                                           return 0;
                                                         });
  nghttp2_session_client_new(&session_, callbacks, this);
  nghttp2_session_callbacks_del(callbacks);
  const nghttp2_settings_entry settings[] = {{NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kWindow}};
  nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, settings, 1);
  nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, kWindow);
}

Connection::~Connection() {
  nghttp2_session_del(session_);
  ::close(socket_);
}

int32_t Connection::call(const char* path, const google::protobuf::Message& first, bool last, OnMessage on_message) {
  const nghttp2_nv headers[] = {header(":method", "POST"), header(":scheme", "http"),
                                header(":path", path),     header(":authority", "bench"),
                                header("te", "trailers"),  header("content-type", "application/grpc")};
  nghttp2_data_provider body{};
  body.read_callback = [](nghttp2_session*, int32_t id, uint8_t* to, size_t length, uint32_t* flags,
                          nghttp2_data_source*, void* user) -> ssize_t {
    Call& call = static_cast<Connection*>(user)->calls_[id];
    const size_t size = std::min(length, call.out.size());
    if (size == 0) return NGHTTP2_ERR_DEFERRED;
    std::copy_n(call.out.data(), size, to);
    call.out.erase(0, size);
    if (call.out.empty() && call.last) *flags |= NGHTTP2_DATA_FLAG_EOF;
    return static_cast<ssize_t>(size);
  };
  const int32_t id = nghttp2_submit_request(session_, nullptr, headers, std::size(headers), &body, nullptr);
  if (id < 0) give_up("no more calls on this connection");
  calls_[id] = {std::move(on_message), framed(first), {}, last};
  return id;
}

void Connection::send(int32_t call, const google::protobuf::Message& message) {
  calls_.at(call).out += framed(message);
  nghttp2_session_resume_data(session_, call);
}

void Connection::on_data(int32_t id, std::string_view data) {
  Call& call = calls_.at(id);
  call.in.append(data);
  std::string_view in = call.in;
  while (in.size() >= kPrefixBytes) {
    size_t size = 0;
    for (size_t i = 1; i < kPrefixBytes; ++i) size = size << 8 | static_cast<unsigned char>(in[i]);
    if (in.size() < kPrefixBytes + size) break;
    call.on_message(in.substr(kPrefixBytes, size));
    in.remove_prefix(kPrefixBytes + size);
  }
  call.in.erase(0, call.in.size() - in.size());
}

void Connection::write() {
  const uint8_t* bytes = nullptr;
  for (ssize_t size = 0; out_.size() < (1 << 20) && (size = nghttp2_session_mem_send(session_, &bytes)) > 0;) {
    out_.append(reinterpret_cast<const char*>(bytes), static_cast<size_t>(size));
  }
  if (out_.empty()) return;
  const ssize_t sent = ::send(socket_, out_.data(), out_.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
  if (sent > 0) out_.erase(0, static_cast<size_t>(sent));
  if (sent < 0 && errno != EAGAIN) give_up("the connection is lost");
}

void Connection::exchange() {
  static char buffer[1 << 18];
  write();
  const ssize_t size = ::recv(socket_, buffer, sizeof(buffer), MSG_DONTWAIT);
  if (size == 0 || (size < 0 && errno != EAGAIN)) give_up("the server has closed the connection");
  if (size > 0 &&
      nghttp2_session_mem_recv(session_, reinterpret_cast<uint8_t*>(buffer), static_cast<size_t>(size)) < 0) {
    give_up("the server speaks no HTTP/2");
  }
  write();
}

void run_until(const std::vector<Connection*>& connections, const std::function<bool()>& done,
               std::chrono::seconds limit) {
  const auto end = Clock::now() + limit;
  std::vector<pollfd> sockets;
  while (!done()) {
    if (Clock::now() > end) give_up("it takes too long");
    sockets.clear();
    for (Connection* connection : connections) {
      connection->exchange();
      sockets.push_back({connection->socket(), POLLIN, 0});
    }
    ::poll(sockets.data(), sockets.size(), 1);
  }
}

}  // namespace bench
