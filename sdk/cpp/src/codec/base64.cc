#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "codec/codec.h"
#include "codec/json.h"
#include "conclave/text.h"

#ifdef __x86_64__
#include <tmmintrin.h>
#endif

namespace conclave::inline v1 {

void internal::append_base64(std::string& text, std::string_view bytes) {
  constexpr std::size_t kBlockBytes = std::size_t{3} << 20;  // OpenSSL takes lengths as int
  const std::size_t begin = text.size();
  text.resize(begin + (bytes.size() + 2) / 3 * 4);
  auto* out = reinterpret_cast<unsigned char*>(text.data() + begin);
  while (!bytes.empty()) {
    const std::size_t size = std::min(bytes.size(), kBlockBytes);
    out += EVP_EncodeBlock(out, reinterpret_cast<const unsigned char*>(bytes.data()), static_cast<int>(size));
    bytes.remove_prefix(size);
  }
}

std::string base64_encode(std::string_view bytes) {
  std::string text;
  internal::append_base64(text, bytes);
  return text;
}

namespace {

constexpr std::uint32_t kNotBase64 = 1U << 24;

// For each position in a group of four characters: a character's share of the group's 24 bits.
constexpr auto kBase64Bits = [] {
  constexpr std::string_view kAlphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  std::array<std::array<std::uint32_t, 256>, 4> bits{};
  for (std::size_t position = 0; position < 4; ++position) {
    bits[position].fill(kNotBase64);
    for (std::uint32_t digit = 0; digit < 64; ++digit)
      bits[position][static_cast<unsigned char>(kAlphabet[digit])] = digit << (18 - 6 * position);
  }
  return bits;
}();

// The result has kNotBase64 set if a character is invalid.
std::uint32_t decode_base64_group(const char* in, char* out) {
  const auto bits = [in](std::size_t i) { return kBase64Bits[i][static_cast<unsigned char>(in[i])]; };
  const std::uint32_t group = bits(0) | bits(1) | bits(2) | bits(3);
  out[0] = static_cast<char>(group >> 16);
  out[1] = static_cast<char>(group >> 8);
  out[2] = static_cast<char>(group);
  return group;
}

#ifdef __x86_64__
// Decodes 16 characters at a time, and returns how many it has decoded. It stops at an invalid block, and leaves at
// least 8 characters, because each step stores 4 bytes too many.
__attribute__((target("ssse3"))) std::size_t decode_base64_blocks(std::string_view text, char* out) {
  using Chars = signed char __attribute__((vector_size(16)));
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

}  // namespace

// OpenSSL's decoder is several times as slow, and would dominate the time of a large range.
bool internal::base64_decode_into(std::string_view text, std::string& bytes) {
  bytes.clear();
  if (text.empty() || text.size() % 4 != 0) return text.empty();
  const std::size_t padding = text.ends_with("==") ? 2 : text.ends_with('=') ? 1 : 0;
  bytes.resize(text.size() / 4 * 3);
  char* out = bytes.data();
#ifdef __x86_64__
  const std::size_t done = __builtin_cpu_supports("ssse3") ? decode_base64_blocks(text, out) : 0;
  text.remove_prefix(done);
  out += done / 4 * 3;
#endif
  std::uint32_t seen = 0;
  for (; text.size() > 4; text.remove_prefix(4), out += 3) seen |= decode_base64_group(text.data(), out);
  std::array<char, 4> last = {'A', 'A', 'A', 'A'};
  text.copy(last.data(), 4 - padding);
  seen |= decode_base64_group(last.data(), out);
  bytes.resize(bytes.size() - padding);
  return (seen & kNotBase64) == 0;
}

Result<std::string> base64_decode(std::string_view text) {
  if (std::string bytes; internal::base64_decode_into(text, bytes)) return bytes;
  const std::size_t padding = text.size() - std::min(text.find('='), text.size());
  const bool well_formed = text.size() % 4 == 0 && (padding < 2 || (padding == 2 && text.back() == '='));
  return fail(Code::kInvalidArgument, well_formed ? "invalid base64 character" : "invalid base64 length or padding");
}

}  // namespace conclave::inline v1
