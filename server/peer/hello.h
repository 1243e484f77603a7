// The first words on a connection: who asks for whom, and the answer. docs/internals/format-peer.md has the layout.
// Pure: bytes in, bytes out.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/network.h"
#include "base/result.h"

namespace peer {

// Each release raises the format. Members of adjacent releases can form a cluster, so that upgrades can be rolling.
inline constexpr uint16_t kFormat = 5;
inline constexpr uint16_t kFormatOldest = kFormat - 1;
inline constexpr size_t kPreambleBytes = 16;  // before either body; this much never changes its layout
inline constexpr uint8_t kMagicFirst = 0xc7;  // no letter: HTTP begins with one, TLS with 0x16

struct Hello {
  enum class Kind : uint8_t {
    kLane = 0,          // frames of one lane follow
    kAsk = 1,           // who is your cluster? The ids may be 0
    kAskLocalView = 2,  // the same, for Network::Question::kLocalView
    kReverse = 3,       // once accepted, the addressee continues as if it had opened the connection
  };
  Kind kind = Kind::kLane;
  Network::Lane lane = Network::Lane::kControl;
  uint64_t cluster = 0;
  uint64_t sender = 0;
  uint64_t addressee = 0;
  // Where the sender is reached: the addressee may not have heard of it yet. Those that do not fit are left out.
  std::vector<std::string> urls = {};
  uint64_t folder_id = 0;  // of the sender's data folder; 0: it does not say
  uint16_t format = kFormat;
  uint16_t format_oldest = kFormatOldest;  // the oldest format that the sender accepts in a peer
  uint64_t process_id = 0;                 // differs at each start of the sender; 0: not given
  bool is_question() const { return kind == Kind::kAsk || kind == Kind::kAskLocalView; }
  friend bool operator==(const Hello&, const Hello&) = default;
};

enum class Verdict : uint8_t {
  kAccepted = 0,
  kWrongCluster = 1,
  kWrongMember = 2,
  kUnknownSender = 3,
  kRemoved = 4,
  kTooNew = 5,         // one side requires a newer format than the other has
  kNotUnderstood = 6,  // a kind or lane that this version does not have
  kOtherFolder = 7,    // the sender is known by another data folder
};

struct Answer {
  Verdict verdict = Verdict::kAccepted;
  uint64_t cluster = 0;  // of the one that answers
  uint64_t member = 0;
  Bytes text = {};  // the description that was asked for, or words on a refusal
  uint16_t format = kFormat;
  uint16_t format_oldest = kFormatOldest;
  friend bool operator==(const Answer&, const Answer&) = default;
};

Bytes encode(const Hello& hello);
Bytes encode(const Answer& answer);

struct Preamble {
  uint16_t format = 0;
  uint16_t format_oldest = 0;
  uint32_t body_bytes = 0;
  uint32_t crc = 0;
};
enum class Side : uint8_t { kHello, kAnswer };

// `bytes` has kPreambleBytes. kDataLoss: not ours, or longer than the limit for that side.
Result<Preamble> parse_preamble(BytesView bytes, Side side);
// The checksum covers the preamble too. kDataLoss: it does not fit. kUnimplemented: one side is too old. kUnknown: a
// kind, lane or verdict that this version does not have.
Result<Hello> parse_hello(BytesView preamble, BytesView body);
Result<Answer> parse_answer(BytesView preamble, BytesView body);

}  // namespace peer
