#include "peer/hello.h"

#include <gtest/gtest.h>

#include "base/crc32c.h"
#include "peer/address.h"
#include "peer/limits.h"

namespace peer {
namespace {

BytesView preamble(const Bytes& bytes) { return as_bytes(bytes).first(kPreambleBytes); }
BytesView body(const Bytes& bytes) { return as_bytes(bytes).subspan(kPreambleBytes); }

// The checksum made to fit what was changed.
Bytes sealed(Bytes bytes) {
  const uint32_t crc = crc32c(body(bytes), crc32c(preamble(bytes).first(12)));
  std::memcpy(bytes.data() + 12, &crc, sizeof(crc));
  return bytes;
}

const Hello kHello{.lane = Network::Lane::kSnapshot, .cluster = 1, .sender = 2, .addressee = 3};

TEST(Hello, ComesBackAsItWas) {
  const Bytes bytes = encode(kHello);
  const auto head = parse_preamble(preamble(bytes), Side::kHello);
  ASSERT_TRUE(head);
  EXPECT_EQ(head->format, kFormat);
  EXPECT_EQ(head->body_bytes, body(bytes).size());
  EXPECT_EQ(parse_hello(preamble(bytes), body(bytes)), kHello);
  EXPECT_EQ(static_cast<uint8_t>(bytes[0]), kMagicFirst);
}

TEST(Hello, SaysWhereTheSenderIs) {
  Hello hello = kHello;
  hello.urls = {"http://a:2380", "http://b:2380"};
  hello.folder_id = 0x1234567890;
  const Bytes bytes = encode(hello);
  EXPECT_EQ(parse_hello(preamble(bytes), body(bytes)), hello);
  hello.urls.emplace_back(kHelloBodyBytesMax, 'x');
  EXPECT_EQ(encode(hello), bytes) << "what does not fit is left out";
  Bytes cut = sealed(bytes.substr(0, bytes.size() - 9));
  EXPECT_EQ(parse_hello(preamble(cut), body(cut)).error().code, Code::kDataLoss);
  Bytes first_builds = sealed(bytes.substr(0, kPreambleBytes + 32));
  EXPECT_EQ(parse_hello(preamble(first_builds), body(first_builds)), kHello);
}

TEST(Hello, AnswerComesBackAsItWas) {
  const Answer answer{.verdict = Verdict::kRemoved, .cluster = 5, .member = 6, .text = "why"};
  const Bytes bytes = encode(answer);
  EXPECT_TRUE(parse_preamble(preamble(bytes), Side::kAnswer));
  EXPECT_FALSE(parse_preamble(preamble(bytes), Side::kHello));
  EXPECT_EQ(parse_answer(preamble(bytes), body(bytes)), answer);
}

Bytes from_hex(std::string_view hex) {
  Bytes bytes;
  for (size_t at = 0; at < hex.size(); at += 2)
    bytes += static_cast<char>(std::stoi(std::string(hex.substr(at, 2)), nullptr, 16));
  return bytes;
}

// These bytes follow docs/internals/format-peer.md and must never change.
TEST(Hello, GoldenBytesOfEachFormat) {
  const Bytes hello_body = from_hex(
      "0003010000000000010000000000000002000000000000000300000000000000"
      "0c0068747470733a2f2f613a310a0400000000000000");
  const Bytes answer_body = from_hex("000000000000000001000000000000000300000000000000");
  struct Golden {
    uint16_t format;
    uint16_t oldest;
    std::string_view hello_preamble;
    std::string_view answer_preamble;
  };
  for (const Golden& golden : {
           Golden{4, 1, "c743567004000100360000008c541b06", "c743566104000100180000009ec8e919"},
           Golden{4, 4, "c743567004000400360000004a17a2a0", "c74356610400040018000000b38dbf5a"},
           Golden{5, 4, "c74356700500040036000000ec1c52ac", "c74356610500040018000000785d1967"},
       }) {
    const Hello hello{.lane = Network::Lane::kSnapshot,
                      .cluster = 1,
                      .sender = 2,
                      .addressee = 3,
                      .urls = {"https://a:1"},
                      .folder_id = 4,
                      .format = golden.format,
                      .format_oldest = golden.oldest};
    const Bytes hello_bytes = from_hex(golden.hello_preamble) + hello_body;
    EXPECT_EQ(encode(hello), hello_bytes);
    EXPECT_EQ(parse_hello(preamble(hello_bytes), body(hello_bytes)), hello);
    const Answer answer{.cluster = 1, .member = 3, .format = golden.format, .format_oldest = golden.oldest};
    const Bytes answer_bytes = from_hex(golden.answer_preamble) + answer_body;
    EXPECT_EQ(encode(answer), answer_bytes);
    EXPECT_EQ(parse_answer(preamble(answer_bytes), body(answer_bytes)), answer);
  }
  EXPECT_EQ(Hello{}.format, 5);
  EXPECT_EQ(Hello{}.format_oldest, 4);
}

TEST(Hello, GoldenBytesOfAProcessId) {
  Hello hello = kHello;
  hello.process_id = 0x0102030405060708;
  const Bytes bytes = encode(hello);
  EXPECT_EQ(bytes.substr(kPreambleBytes), encode(kHello).substr(kPreambleBytes) + from_hex("0807060504030201"));
  EXPECT_EQ(parse_hello(preamble(bytes), body(bytes)), hello);
}

TEST(Hello, GoldenBytesOfAReverseConnection) {
  Hello hello = kHello;
  hello.kind = Hello::Kind::kReverse;
  hello.format = 4;
  hello.format_oldest = 1;
  const Bytes bytes = encode(hello);
  EXPECT_EQ(as_text(preamble(bytes)), from_hex("c7435670040001002a000000b0ddb557"));
  EXPECT_EQ(as_text(body(bytes)), from_hex("0303010000000000010000000000000002000000000000000300000000000000"
                                           "00000000000000000000"));
  EXPECT_EQ(parse_hello(preamble(bytes), body(bytes)), hello);
}

TEST(Hello, RefusesEveryChangedByte) {
  const Bytes good = encode(kHello);
  for (size_t at = 0; at < good.size(); ++at) {
    Bytes bytes = good;
    bytes[at] = static_cast<char>(bytes[at] ^ 1);
    const auto head = parse_preamble(preamble(bytes), Side::kHello);
    EXPECT_TRUE(!head || !parse_hello(preamble(bytes), body(bytes))) << at;
  }
}

TEST(Hello, LaterVersionIsReadWhenItSaysThatWeCan) {
  Hello later = kHello;
  later.process_id = 7;
  Bytes bytes = encode(later) + "what later versions add";
  bytes[4] = 9;  // format
  const auto length = static_cast<uint32_t>(body(bytes).size());
  std::memcpy(bytes.data() + 8, &length, sizeof(length));
  bytes = sealed(bytes);
  later.format = 9;
  EXPECT_EQ(parse_hello(preamble(bytes), body(bytes)), later);
  bytes[6] = static_cast<char>(kFormat + 1);  // oldest reader
  bytes = sealed(bytes);
  const auto refused = parse_hello(preamble(bytes), body(bytes));
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, Code::kUnimplemented);
}

TEST(Hello, KindAndLaneOfALaterVersionAreToldApartFromDamage) {
  for (const size_t at : {kPreambleBytes, kPreambleBytes + 1}) {
    Bytes bytes = encode(kHello);
    bytes[at] = 100;
    bytes = sealed(bytes);
    const auto refused = parse_hello(preamble(bytes), body(bytes));
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().code, Code::kUnknown);
  }
}

TEST(Hello, LengthIsLimitedBeforeAnythingIsRead) {
  Bytes bytes = encode(kHello);
  const uint32_t length = kHelloBodyBytesMax + 1;
  std::memcpy(bytes.data() + 8, &length, sizeof(length));
  EXPECT_FALSE(parse_preamble(preamble(bytes), Side::kHello));
}

TEST(PeerUrl, NamesHostAndPort) {
  EXPECT_EQ(parse_url("http://a.example:2380"), (Address{"a.example", "2380"}));
  EXPECT_EQ(parse_url("http://[::1]:1/"), (Address{"::1", "1"}));
  for (const char* bad : {"", "http://", "http://a", "http://a:", "http://a:65536", "http://a:1/x", "http://::1:2",
                          "http://a b:1", "ftp://a:1", "a:1", "http://a:-1"}) {
    const auto refused = parse_url(bad);
    ASSERT_FALSE(refused) << bad;
    EXPECT_EQ(refused.error().code, Code::kInvalidArgument) << bad;
  }
  EXPECT_EQ(parse_url("https://a:1"), (Address{.host = "a", .port = "1", .secure = true}));
  EXPECT_EQ(parse_url("unix://localhost:2380"), (Address{.host = "", .port = "", .path = "localhost:2380"}));
  EXPECT_EQ(parse_url("unixs:///a"), (Address{.host = "", .port = "", .path = "/a", .secure = true}));
  EXPECT_FALSE(parse_url("unix://" + std::string(108, 'a')));
}

}  // namespace
}  // namespace peer
