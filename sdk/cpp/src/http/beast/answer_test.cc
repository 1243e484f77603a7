#include "http/beast/answer.h"

#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>

namespace conclave::inline v1::internal {
namespace {

using State = AnswerReader::State;

struct Read {
  State state = State::kMore;
  int status = 0;
  std::string body = {};  // as the exchange has it in the end
  std::string why = {};
};

// In two pieces, cut after `cut` bytes.
Read read(const std::string& text, std::size_t cut, bool lasting = false) {
  std::string streamed;
  std::optional<HttpReply> reply;
  const auto exchange = std::make_shared<HttpExchange>(
      StreamRequest{}, lasting ? StreamData([&](std::string_view piece) { streamed += piece; }) : nullptr,
      [&](HttpReply end) { reply = std::move(end); });
  AnswerReader reader;
  Read read;
  for (const std::string& piece : {text.substr(0, cut), text.substr(cut)}) {
    if (read.state == State::kMore) read.state = reader.read(piece, *exchange, read.why);
  }
  if (read.state != State::kWhole) return read;
  read.status = reader.status();
  exchange->on_end(read.status, {});
  read.body = streamed + reply.value_or(HttpReply()).body;
  return read;
}

void expect_whole_however_cut(const std::string& text, int status, const std::string& body, bool lasting = false) {
  for (std::size_t cut = 0; cut <= text.size(); ++cut) {
    const Read got = read(text, cut, lasting);
    EXPECT_EQ(got.state, State::kWhole) << cut << ": " << got.why;
    EXPECT_EQ(got.status, status) << cut;
    EXPECT_EQ(got.body, body) << cut;
  }
}

TEST(AnswerReader, TakesAnswersInAnyPieces) {
  expect_whole_however_cut("HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello", 200, "hello");
  expect_whole_however_cut("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n", 200, "");
  expect_whole_however_cut("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", 200, "");
  const std::string chunks = "Transfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n6\r\n world\r\n0\r\n\r\n";
  expect_whole_however_cut("HTTP/1.1 200 OK\r\n" + chunks, 200, "hello world");
  expect_whole_however_cut("HTTP/1.1 200 OK\r\n" + chunks, 200, "hello world", true);
  expect_whole_however_cut("HTTP/1.1 503 Service Unavailable\r\n" + chunks, 503, "hello world", true);
}

TEST(AnswerReader, KeepsAResponseThatAClosingNoticeFollows) {
  expect_whole_however_cut("HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhelloHTTP/1.1 408 Request Timeout\r\n", 200,
                           "hello");
}

TEST(AnswerReader, WhatForetellsAnAnswerIsNone) {
  expect_whole_however_cut(
      "HTTP/1.1 103 Early Hints\r\nLink: x\r\n\r\nHTTP/1.1 100 Continue\r\n\r\n"
      "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello",
      200, "hello");
}

TEST(AnswerReader, TellsAnAnswerThatEndsWithTheConnectionFromNone) {
  const auto end_of = [](const std::string& text) {
    const auto exchange = std::make_shared<HttpExchange>(StreamRequest{}, nullptr, [](const HttpReply&) {});
    AnswerReader reader;
    std::string why;
    EXPECT_EQ(reader.read(text, *exchange, why), State::kMore);
    return reader.read_eof(*exchange, why);
  };
  EXPECT_EQ(end_of("HTTP/1.1 200 OK\r\n\r\nhel"), State::kWhole);
  EXPECT_EQ(end_of("HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhel"), State::kBroken);
  EXPECT_EQ(end_of("HTTP/1.1 100 Continue\r\n\r\n"), State::kBroken);
}

TEST(AnswerReader, RefusesWhatIsNoAnswerOrHasNoEnd) {
  EXPECT_EQ(read("SSH-2.0-OpenSSH_9.2\r\n\r\n", 5).state, State::kBroken);
  EXPECT_EQ(read("HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\nab", 0).state, State::kBroken);
  const std::string chunk = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5;";
  EXPECT_EQ(read(chunk + std::string(1 << 20, 'x'), chunk.size()).state, State::kBroken);
  const std::string refusal = "HTTP/1.1 500 No\r\nTransfer-Encoding: chunked\r\n\r\n200000\r\n";
  EXPECT_EQ(read(refusal + std::string(0x200000, 'x'), refusal.size(), true).state, State::kBroken);
}

}  // namespace
}  // namespace conclave::inline v1::internal
