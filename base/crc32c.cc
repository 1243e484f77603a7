#include "base/crc32c.h"

#include <array>

#if defined(__AARCH64EL__)
#include <arm_acle.h>
#include <sys/auxv.h>
#endif

namespace {

constexpr uint32_t kPolynomial = 0x82f63b78;  // Castagnoli, reflected

constexpr std::array<uint32_t, 256> make_table() {
  std::array<uint32_t, 256> table{};
  for (uint32_t i = 0; i < 256; ++i) {
    uint32_t crc = i;
    for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1) ^ ((crc & 1) != 0 ? kPolynomial : 0);
    table[i] = crc;
  }
  return table;
}
constexpr auto kTable = make_table();

uint32_t by_table(const uint8_t* data, size_t size, uint32_t crc) {
  for (size_t i = 0; i < size; ++i) crc = (crc >> 8) ^ kTable[(crc ^ data[i]) & 0xff];
  return crc;
}

#if defined(__x86_64__)
#define CONCLAVE_CRC_TARGET __attribute__((target("sse4.2")))

bool has_instruction() { return __builtin_cpu_supports("sse4.2") != 0; }
CONCLAVE_CRC_TARGET uint64_t crc_of_word(uint64_t crc, uint64_t word) { return __builtin_ia32_crc32di(crc, word); }
CONCLAVE_CRC_TARGET uint32_t crc_of_byte(uint32_t crc, uint8_t byte) { return __builtin_ia32_crc32qi(crc, byte); }
#elif defined(__AARCH64EL__)
// The instruction is optional in ARMv8.0.
#define CONCLAVE_CRC_TARGET __attribute__((target("+crc")))

bool has_instruction() { return (::getauxval(AT_HWCAP) & HWCAP_CRC32) != 0; }
CONCLAVE_CRC_TARGET uint64_t crc_of_word(uint64_t crc, uint64_t word) {
  return __crc32cd(static_cast<uint32_t>(crc), word);
}
CONCLAVE_CRC_TARGET uint32_t crc_of_byte(uint32_t crc, uint8_t byte) { return __crc32cb(crc, byte); }
#endif

#if defined(CONCLAVE_CRC_TARGET)
// The instruction has a latency of up to three cycles, so three stripes are computed side by side.
// A store page holds three.
constexpr size_t kStripeBytes = 1360;

// Advances a CRC over kStripeBytes zeros. That is linear, so each of its four bytes is looked up separately.
class StripeShift {
 public:
  StripeShift() {
    static constexpr std::array<uint8_t, kStripeBytes> kZeros{};
    for (uint32_t bit = 0; bit < 32; ++bit) {
      const uint32_t shifted = by_table(kZeros.data(), kZeros.size(), 1U << bit);
      for (uint32_t byte = 0; byte < 256; ++byte) {
        if (((byte >> (bit % 8)) & 1) != 0) tables_[bit / 8][byte] ^= shifted;
      }
    }
  }
  uint64_t operator()(uint64_t crc) const {
    return tables_[0][crc & 0xff] ^ tables_[1][(crc >> 8) & 0xff] ^ tables_[2][(crc >> 16) & 0xff] ^
           tables_[3][(crc >> 24) & 0xff];
  }

 private:
  std::array<std::array<uint32_t, 256>, 4> tables_{};
};

CONCLAVE_CRC_TARGET uint64_t add_word(uint64_t crc, const uint8_t* data) {
  uint64_t word;
  __builtin_memcpy(&word, data, 8);
  return crc_of_word(crc, word);
}

CONCLAVE_CRC_TARGET uint32_t by_instruction(const uint8_t* data, size_t size, uint32_t crc) {
  uint64_t wide = crc;
  for (; size >= 3 * kStripeBytes; data += 3 * kStripeBytes, size -= 3 * kStripeBytes) {
    static const StripeShift shift;
    uint64_t second = 0;
    uint64_t third = 0;
    for (size_t at = 0; at < kStripeBytes; at += 8) {
      wide = add_word(wide, data + at);
      second = add_word(second, data + kStripeBytes + at);
      third = add_word(third, data + 2 * kStripeBytes + at);
    }
    wide = shift(shift(wide) ^ second) ^ third;
  }
  for (; size >= 8; data += 8, size -= 8) wide = add_word(wide, data);
  crc = static_cast<uint32_t>(wide);
  for (; size > 0; ++data, --size) crc = crc_of_byte(crc, *data);
  return crc;
}
#endif

}  // namespace

uint32_t crc32c(BytesView bytes, uint32_t seed) {
  const auto* data = reinterpret_cast<const uint8_t*>(bytes.data());
#if defined(CONCLAVE_CRC_TARGET)
  static const bool use_instruction = has_instruction();
  if (use_instruction) return ~by_instruction(data, bytes.size(), ~seed);
#endif
  return ~by_table(data, bytes.size(), ~seed);
}
