#include "base/crc32c.h"

#include <gtest/gtest.h>

#include "base/memory_disk.h"

namespace {

uint32_t crc32c_bit_by_bit(std::string_view bytes, uint32_t seed) {
  uint32_t crc = ~seed;
  for (const char byte : bytes) {
    crc ^= static_cast<uint8_t>(byte);
    for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1) ^ ((crc & 1) != 0 ? 0x82f63b78 : 0);
  }
  return ~crc;
}

TEST(Crc32c, MatchesTheStandardCheckValue) { EXPECT_EQ(crc32c(as_bytes("123456789")), 0xe3069283); }

TEST(Crc32c, MatchesTheDefinitionAtEveryAlignmentAndAroundTheStripeSize) {
  SeededRandom random(1);
  Bytes data;
  while (data.size() < 20'000) append_integer(data, random.next());
  for (const size_t size : {0, 7, 4079, 4080, 4081, 4088, 4096, 8159, 8160, 19'000}) {
    for (size_t offset = 0; offset < 8; ++offset) {
      const auto seed = static_cast<uint32_t>(random.next());
      const std::string_view bytes = std::string_view(data).substr(offset, size);
      EXPECT_EQ(crc32c(as_bytes(bytes), seed), crc32c_bit_by_bit(bytes, seed)) << size << " bytes at " << offset;
    }
  }
}

}  // namespace
