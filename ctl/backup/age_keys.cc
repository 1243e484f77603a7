#include "ctl/backup/age_keys.h"

#include <array>
#include <cstdint>
#include <optional>
#include <sstream>

#include "ctl/backup/crypto.h"
#include "ctl/cli/arguments.h"
#include "ctl/cli/input.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"

namespace ctl::backup {
namespace {

constexpr std::string_view kIdentityLabel = "age-secret-key-";

std::uint32_t add_to_checksum(std::uint32_t sum, std::uint32_t digit) {
  constexpr std::array<std::uint32_t, 5> kGenerator = {0x3b6a57b2, 0x26508e6d, 0x1ea119fa, 0x3d4233dd, 0x2a1462b3};
  std::uint32_t next = (sum & 0x1ffffffU) << 5U ^ digit;
  for (std::size_t bit = 0; bit < kGenerator.size(); ++bit) {
    if ((sum >> (25 + bit) & 1U) != 0) next ^= kGenerator[bit];
  }
  return next;
}

// Bech32 (BIP 173): the label, "1", and five bits per character, of which the last six are a checksum.
std::optional<std::string> decode_key(std::string_view given, std::string_view label) {
  constexpr std::string_view kAlphabet = "qpzry9x8gf2tvdw0s3jn54khce6mua7l";
  constexpr std::size_t kDigits = 52 + 6;
  const std::string text = lower_case(given);
  if (!text.starts_with(std::string(label) + "1") || text.size() != label.size() + 1 + kDigits) return std::nullopt;
  std::uint32_t sum = 1;
  for (const char letter : label) sum = add_to_checksum(sum, static_cast<unsigned char>(letter) / 32U);
  sum = add_to_checksum(sum, 0);
  for (const char letter : label) sum = add_to_checksum(sum, static_cast<unsigned char>(letter) % 32U);

  std::string bytes;
  std::size_t pending = 0;
  unsigned bits = 0;
  for (const char letter : text.substr(label.size() + 1)) {
    const std::size_t digit = kAlphabet.find(letter);
    if (digit == std::string_view::npos) return std::nullopt;
    sum = add_to_checksum(sum, static_cast<std::uint32_t>(digit));
    pending = pending << 5U | digit;
    bits += 5;
    if (bits < 8) continue;
    bits -= 8;
    bytes += static_cast<char>(pending >> bits & 0xffU);
  }
  if (sum != 1) return std::nullopt;
  return bytes.substr(0, kX25519Bytes);
}

}  // namespace

std::string parse_recipient(std::string_view text, const std::string& origin) {
  if (const auto key = decode_key(text, "age")) return *key;
  if (lower_case(text).starts_with(kIdentityLabel))
    throw Failure(Exit::kBadArguments,
                  origin + ": this is a private key; \"age-keygen -y FILE\" prints its public key");
  throw Failure(Exit::kBadArguments, origin +
                                         ": expected a public key of age-keygen (age1...); check it for typing errors. "
                                         "SSH, plugin and post-quantum keys are not supported");
}

std::vector<std::string> read_identities(const std::string& path) {
  if (lower_case(path).find(std::string(kIdentityLabel) + "1") != std::string::npos)
    throw Failure(Exit::kBadArguments, "--identity takes the name of a file, not the key itself");
  std::istringstream lines(read_file(path, 1U << 20U));
  std::vector<std::string> keys;
  for (std::string line; std::getline(lines, line);) {
    if (const auto key = decode_key(trim(line), kIdentityLabel)) keys.push_back(*key);
  }
  if (keys.empty())
    throw Failure(Exit::kInvalidInput, path +
                                           " holds no valid private key of age-keygen (AGE-SECRET-KEY-1...); if it has "
                                           "a passphrase, decrypt it with age first");
  return keys;
}

}  // namespace ctl::backup
