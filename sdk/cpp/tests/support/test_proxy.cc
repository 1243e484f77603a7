#include "support/test_proxy.h"

#include <fcntl.h>
#include <sys/socket.h>

#include <algorithm>
#include <cstdlib>
#include <memory>
#include <utility>

#include "runtime/descriptor.h"

namespace conclave::testing {

TestProxy::TestProxy(std::uint16_t to)
    : wires_(nullptr, std::bind_front(&TestProxy::filter, this)), port_(wires_.port(wires_.add(0, false))) {
  wires_.open(0, to);
}

void TestProxy::intercept(std::string text, std::function<void(const Deliver&)> then) {
  wires_.run([&] { interceptions_.push_back({std::move(text), std::move(then)}); });
}

void TestProxy::swallow(std::string text) {
  wires_.run([&] { swallowed_text_ = std::move(text); });
}

void TestProxy::rewrite(std::string text, std::string replacement) {
  set_rewrite(std::move(text), std::move(replacement), true);
}

void TestProxy::rewrite_responses(std::string text, std::string replacement) {
  set_rewrite(std::move(text), std::move(replacement), false);
}

void TestProxy::set_rewrite(std::string text, std::string replacement, bool in_requests) {
  wires_.run([&] {
    rewritten_text_ = std::move(text);
    replacement_ = std::move(replacement);
    rewrites_requests_ = in_requests;
  });
}

bool TestProxy::filter(std::string& piece, bool is_request, int server_socket) {
  const bool rewrites = is_request == rewrites_requests_ && !rewritten_text_.empty();
  if (const auto at = rewrites ? piece.find(rewritten_text_) : piece.npos; at != piece.npos) {
    piece.replace(at, rewritten_text_.size(), replacement_);
    ++rewritten_;
  }
  if (!is_request) {
    response_bytes_ += piece.size();
    return true;
  }
  if (piece.starts_with("POST /v3/watch")) ++watch_requests_;
  if (piece.starts_with("POST /v3/kv/put") || piece.contains(R"(},"request_put":)")) ++puts_;
  if (piece.contains(R"({"calls":[{)")) ++batches_;
  if (!swallowed_text_.empty() && piece.contains(swallowed_text_)) {
    ++swallowed_;
    piece.clear();
    return true;
  }
  const auto found = std::ranges::find_if(interceptions_, [&](const auto& one) { return piece.contains(one.text); });
  if (found == interceptions_.end()) return true;
  const auto then = std::move(found->then);
  interceptions_.erase(found);
  then([server = std::make_shared<internal::Descriptor>(::fcntl(server_socket, F_DUPFD_CLOEXEC, 0)), piece] {
    char first = 0;
    if (::fcntl(server->get(), F_SETFL, 0) != 0 ||  // the socket blocks from now on
        ::send(server->get(), piece.data(), piece.size(), MSG_NOSIGNAL) <= 0 ||
        ::recv(server->get(), &first, 1, 0) != 1)
      std::abort();
  });
  return false;
}

}  // namespace conclave::testing
