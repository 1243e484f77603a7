// Standard base64 with padding, for the SDK and the server. docs/internals/adr/0014-own-codecs.md explains why no
// library does this. It is a header because neither program links the other's libraries.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#ifdef __x86_64__
#include <tmmintrin.h>
#endif

namespace conclave::inline v1::internal::base64 {

inline constexpr std::string_view kAlphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
inline constexpr std::uint32_t kInvalid = 1U << 24;

// The two characters for each value of 12 bits.
inline constexpr auto kPairs = [] {
  std::array<std::array<char, 2>, 4096> pairs{};
  for (std::size_t i = 0; i < pairs.size(); ++i) pairs[i] = {kAlphabet[i >> 6], kAlphabet[i & 63]};
  return pairs;
}();

// For each position in a group of four characters: a character's share of the group's 24 bits.
inline constexpr auto kBits = [] {
  std::array<std::array<std::uint32_t, 256>, 4> bits{};
  for (std::size_t position = 0; position < 4; ++position) {
    bits[position].fill(kInvalid);
    for (std::uint32_t digit = 0; digit < 64; ++digit)
      bits[position][static_cast<unsigned char>(kAlphabet[digit])] = digit << (18 - 6 * position);
  }
  return bits;
}();

inline void encode_group(const char* in, char* out) {
  const auto byte = [in](std::size_t i) -> std::uint32_t { return static_cast<unsigned char>(in[i]); };
  const std::uint32_t group = byte(0) << 16 | byte(1) << 8 | byte(2);
  std::memcpy(out, &kPairs[group >> 12], 2);
  std::memcpy(out + 2, &kPairs[group & 0xfff], 2);
}

// The result has kInvalid set if a character is invalid.
inline std::uint32_t decode_group(const char* in, char* out) {
  const auto bits = [in](std::size_t i) { return kBits[i][static_cast<unsigned char>(in[i])]; };
  const std::uint32_t group = bits(0) | bits(1) | bits(2) | bits(3);
  out[0] = static_cast<char>(group >> 16);
  out[1] = static_cast<char>(group >> 8);
  out[2] = static_cast<char>(group);
  return group;
}

#ifdef __x86_64__
using Chars = signed char __attribute__((vector_size(16)));
using Words = std::uint32_t __attribute__((vector_size(16)));

// Encodes 12 bytes at a time, as long as 16 can be read. Returns how many bytes it has encoded.
__attribute__((target("ssse3"))) inline std::size_t encode_blocks(std::string_view bytes, char* out) {
  const __m128i groups_to_words = _mm_setr_epi8(2, 1, 0, -1, 5, 4, 3, -1, 8, 7, 6, -1, 11, 10, 9, -1);
  std::size_t done = 0;
  for (; bytes.size() - done >= 16; done += 12, out += 16) {
    const __m128i block = _mm_loadu_si128(reinterpret_cast<const __m128i*>(bytes.data() + done));
    const auto bits = reinterpret_cast<Words>(_mm_shuffle_epi8(block, groups_to_words));
    const auto digits = reinterpret_cast<Chars>(bits >> 18 | (bits >> 4 & 0x3f00) | (bits << 10 & 0x3f0000) |
                                                (bits << 24 & 0x3f000000));
    // Each term skips one gap in the alphabet.
    const Chars offsets = 'A' + ((digits > 25) & ('a' - 'Z' - 1)) + ((digits > 51) & ('0' - 'z' - 1)) +
                          ((digits > 61) & ('+' - '9' - 1)) + ((digits > 62) & ('/' - '+' - 1));
    const Chars text = digits + offsets;
    std::memcpy(out, &text, sizeof text);
  }
  return done;
}

// Decodes 16 characters at a time, and returns how many it has decoded. It stops at an invalid block, and leaves at
// least 8 characters, because each step stores 4 bytes too many.
__attribute__((target("ssse3"))) inline std::size_t decode_blocks(std::string_view text, char* out) {
  const __m128i words_to_groups = _mm_setr_epi8(2, 1, 0, 6, 5, 4, 10, 9, 8, 14, 13, 12, -1, -1, -1, -1);
  std::size_t done = 0;
  for (; text.size() - done >= 24; done += 16, out += 12) {
    const auto c = reinterpret_cast<Chars>(_mm_loadu_si128(reinterpret_cast<const __m128i*>(text.data() + done)));
    const Chars offsets = ((c >= 'A') & (c <= 'Z') & -'A') | ((c >= 'a') & (c <= 'z') & (26 - 'a')) |
                          ((c >= '0') & (c <= '9') & (52 - '0')) | ((c == '+') & (62 - '+')) |
                          ((c == '/') & (63 - '/'));
    if (_mm_movemask_epi8(reinterpret_cast<__m128i>(offsets == 0)) != 0) break;
    // Joins neighboring digits into 12 bits, and those into 24.
    const __m128i pairs = _mm_maddubs_epi16(reinterpret_cast<__m128i>(c + offsets), _mm_set1_epi16(1 << 8 | 1 << 6));
    const __m128i words = _mm_madd_epi16(pairs, _mm_set1_epi32(1 << 16 | 1 << 12));
    _mm_storeu_si128(reinterpret_cast<__m128i*>(out), _mm_shuffle_epi8(words, words_to_groups));
  }
  return done;
}
#endif

constexpr std::size_t encoded_size(std::size_t bytes) { return (bytes + 2) / 3 * 4; }

// Writes encoded_size(bytes.size()) characters at `out`, and returns their end.
inline char* encode(char* out, std::string_view bytes) {
#ifdef __x86_64__
  const std::size_t done = __builtin_cpu_supports("ssse3") ? encode_blocks(bytes, out) : 0;
  bytes.remove_prefix(done);
  out += done / 3 * 4;
#endif
  for (; bytes.size() >= 3; bytes.remove_prefix(3), out += 4) encode_group(bytes.data(), out);
  if (bytes.empty()) return out;
  const std::array<char, 3> last = {bytes[0], bytes.size() == 2 ? bytes[1] : '\0', '\0'};
  encode_group(last.data(), out);
  if (bytes.size() == 1) out[2] = '=';
  out[3] = '=';
  return out + 4;
}

// Replaces `bytes` with the decoded text. Returns false for invalid text, and then leaves `bytes` unspecified.
// The spare bits of the last character are ignored.
inline bool decode(std::string_view text, std::string& bytes) {
  bytes.clear();
  if (text.empty() || text.size() % 4 != 0) return text.empty();
  const std::size_t padding = text.ends_with("==") ? 2 : text.ends_with('=') ? 1 : 0;
  bytes.resize(text.size() / 4 * 3);
  char* out = bytes.data();
#ifdef __x86_64__
  const std::size_t done = __builtin_cpu_supports("ssse3") ? decode_blocks(text, out) : 0;
  text.remove_prefix(done);
  out += done / 4 * 3;
#endif
  std::uint32_t seen = 0;
  for (; text.size() > 4; text.remove_prefix(4), out += 3) seen |= decode_group(text.data(), out);
  std::array<char, 4> last = {'A', 'A', 'A', 'A'};
  text.copy(last.data(), 4 - padding);
  seen |= decode_group(last.data(), out);
  bytes.resize(bytes.size() - padding);
  return (seen & kInvalid) == 0;
}

}  // namespace conclave::inline v1::internal::base64
