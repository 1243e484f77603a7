// Reads one answer from the bytes of a connection and tells the exchange.
#pragma once

#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "http/exchange.h"

namespace conclave::inline v1::internal {

// The connection option with which a stream asks for Stream::duplex(), and the member confirms it.
constexpr const char* kDuplexOption = "conclave-duplex";

class AnswerReader {
 public:
  AnswerReader();
  AnswerReader(const AnswerReader&) = delete;
  AnswerReader& operator=(const AnswerReader&) = delete;

  enum class State { kMore, kWhole, kBroken };
  // Takes what belongs to the answer; more than that breaks it. `why` is set for kBroken.
  State read(std::string_view bytes, HttpExchange& exchange, std::string& why);
  State read_eof(HttpExchange& exchange, std::string& why);
  int status() const { return static_cast<int>(parser_->get().result_int()); }
  bool keep_alive() const { return parser_->keep_alive() && !closing_; }
  std::size_t body_bytes() const { return body_bytes_; }

 private:
  struct ReserveChunk {
    void operator()(std::uint64_t bytes, boost::beast::string_view extensions, boost::beast::error_code& error) const;
    AnswerReader* reader;
  };

  void begin();
  void tell(HttpExchange& exchange);

  std::optional<boost::beast::http::response_parser<boost::beast::http::string_body>> parser_;
  ReserveChunk reserve_{this};
  std::size_t body_bytes_ = 0;
  std::string unread_;  // a part of the head, or of a chunk's
  bool headers_told_ = false;
  bool closing_ = false;
};

}  // namespace conclave::inline v1::internal
