#include "http/beast/answer.h"

#include <algorithm>
#include <boost/asio/buffer.hpp>
#include <boost/beast/core/error.hpp>
#include <boost/none.hpp>
#include <cstdint>
#include <utility>

namespace conclave::inline v1::internal {

namespace http = boost::beast::http;

namespace {

constexpr std::uint64_t kAnswerMax = (1ull << 31) - 1;  // as etcd's own client
constexpr std::uint64_t kRefusalMax = 1 << 20;
constexpr std::uint64_t kReservedChunkMax = 1 << 20;
constexpr std::size_t kLineMax = 64 * 1024;  // of the head, or of a chunk's
// A server that closes an idle connection may send this, and a slow client reads it together with the last response.
constexpr std::string_view kClosingStatusLine = "HTTP/1.1 408";

bool confirms_duplex(const http::fields& fields) {
  const auto [first, last] = fields.equal_range(http::field::connection);
  return std::any_of(first, last,
                     [](const auto& field) { return http::token_list(field.value()).exists(kDuplexOption); });
}

}  // namespace

AnswerReader::AnswerReader() { begin(); }

// A large range comes in large chunks, and growing the body step by step would copy it several times.
void AnswerReader::ReserveChunk::operator()(std::uint64_t bytes, boost::beast::string_view /*extensions*/,
                                            boost::beast::error_code& /*error*/) const {
  std::string& body = reader->parser_->get().body();
  if (bytes > 0) body.reserve(body.size() + std::min(bytes, kReservedChunkMax));
}

void AnswerReader::begin() {
  parser_.emplace();
  parser_->body_limit(kAnswerMax);
  parser_->on_chunk_header(reserve_);
}

AnswerReader::State AnswerReader::read(std::string_view bytes, HttpExchange& exchange, std::string& why) {
  if (!unread_.empty()) {
    unread_ += bytes;
    bytes = unread_;
  }
  while (!bytes.empty() && !parser_->is_done()) {
    if (parser_->is_header_done() && bytes == "0\r\n\r") break;  // Beast wants to see this end as a whole
    boost::beast::error_code error;
    const std::size_t taken = parser_->put(boost::asio::buffer(bytes.data(), bytes.size()), error);
    bytes.remove_prefix(taken);
    const bool foretells = parser_->is_done() && status() / 100 == 1;  // a 1xx of a proxy: the answer follows
    if (foretells) {
      begin();
      continue;
    }
    tell(exchange);
    if (error == http::error::need_more && bytes.size() <= kLineMax) break;
    if (error) {
      why = "invalid HTTP response: " + error.message();
      return State::kBroken;
    }
  }
  if (parser_->is_done()) {
    closing_ = !bytes.empty();
    if (kClosingStatusLine.starts_with(bytes.substr(0, kClosingStatusLine.size()))) return State::kWhole;
    why = "unexpected data after the response";
    return State::kBroken;
  }
  unread_ = std::string(bytes);
  return State::kMore;
}

AnswerReader::State AnswerReader::read_eof(HttpExchange& exchange, std::string& why) {
  boost::beast::error_code error;
  if (parser_->got_some()) {  // else the answer was only foretold
    parser_->put_eof(error);
    tell(exchange);
    if (!error && parser_->is_done()) return State::kWhole;
  }
  why = "the member closed the connection";
  return State::kBroken;
}

void AnswerReader::tell(HttpExchange& exchange) {
  if (!parser_->is_header_done()) return;
  if (!headers_told_) {
    headers_told_ = true;
    if (status() != kHttpOk) {
      parser_->body_limit(kRefusalMax);
    } else if (exchange.lasting()) {
      parser_->body_limit(boost::none);
    }
    exchange.on_headers(status(), exchange.lasting() && confirms_duplex(parser_->get()));
  }
  std::string& body = parser_->get().body();
  const bool whole = !exchange.lasting() && status() == kHttpOk;
  if (body.empty() || (whole && !parser_->is_done())) return;
  body_bytes_ += body.size();
  if (whole) return exchange.on_body(std::exchange(body, {}));
  exchange.on_piece(body);
  body.clear();
}

}  // namespace conclave::inline v1::internal
