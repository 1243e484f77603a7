// Reads the X25519 keys that age-keygen writes.
#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <system_error>

#include "age/age_text.h"
#include "age/primitives.h"
#include "conclave/age.h"
#include "config/text.h"

namespace conclave::inline v1 {
namespace {

constexpr std::string_view kIdentityLabel = "age-secret-key-";
constexpr std::size_t kKeyFileBytesMax = 1U << 20U;
constexpr int kPipeTimeoutMs = 60'000;  // the writer may prompt for a passphrase

std::string ascii_lower(std::string_view given) {
  std::string text(given);
  for (char& letter : text) {
    if (letter >= 'A' && letter <= 'Z') letter = static_cast<char>(letter - 'A' + 'a');
  }
  return text;
}

bool contains_identity(std::string_view text) {
  return ascii_lower(text).find(std::string(kIdentityLabel) + "1") != std::string::npos;
}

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
  const std::string text = ascii_lower(given);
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
  return bytes.substr(0, internal::age::kKeyBytes);
}

// Stops early after kKeyFileBytesMax. Returns errno, or 0.
int read_key_bytes(int descriptor, std::string& bytes) {
  std::array<char, 4096> buffer{};
  while (bytes.size() <= kKeyFileBytesMax) {
    const ssize_t count = ::read(descriptor, buffer.data(), buffer.size());
    if (count == 0) break;
    if (count > 0) {
      bytes.append(buffer.data(), static_cast<std::size_t>(count));
    } else if (errno != EAGAIN && errno != EINTR) {
      return errno;
    } else if (pollfd wanted{descriptor, POLLIN, 0}; ::poll(&wanted, 1, kPipeTimeoutMs) == 0) {
      return ETIMEDOUT;
    }
  }
  return 0;
}

Result<std::vector<std::string>> read_key_lines(const std::string& path) {
  if (contains_identity(path)) return fail(Code::kInvalidArgument, "expected the name of a file, not a private key");
  const auto unreadable = [&](const std::string& action, int cause) {
    return fail(cause == ENOENT ? Code::kNotFound : Code::kFailedPrecondition,
                action + path + ": " + std::generic_category().message(cause));
  };
  const int descriptor = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
  if (const int cause = errno; descriptor < 0) return unreadable("cannot open ", cause);
  std::string bytes;
  const int cause = read_key_bytes(descriptor, bytes);
  ::close(descriptor);
  if (cause != 0) return unreadable("cannot read ", cause);
  if (bytes.size() > kKeyFileBytesMax)
    return fail(Code::kDataLoss, path + " exceeds the limit of " + std::to_string(kKeyFileBytesMax) + " bytes");
  return internal::age::bare_lines(bytes);
}

}  // namespace

Result<AgeRecipient> parse_age_recipient(std::string_view text) {
  if (const auto lines = internal::age::bare_lines(text); lines.size() == 1) {
    if (auto key = decode_key(lines.front(), "age")) return AgeRecipient{std::move(*key)};
  }
  if (contains_identity(text))
    return fail(Code::kInvalidArgument, "this is a private key; \"age-keygen -y FILE\" prints its public key");
  return fail(Code::kInvalidArgument,
              "expected a public key of age-keygen (age1...); check it for typing errors. SSH, plugin and "
              "post-quantum keys are not supported");
}

Result<std::vector<AgeIdentity>> read_age_identities(const std::string& path) {
  const auto lines = read_key_lines(path);
  if (!lines) return fail(lines.error());
  std::vector<AgeIdentity> identities;
  for (const std::string& line : *lines) {
    if (auto key = decode_key(line, kIdentityLabel)) identities.push_back({std::move(*key)});
  }
  if (!identities.empty()) return identities;
  return fail(Code::kDataLoss, path +
                                   " holds no valid private key of age-keygen (AGE-SECRET-KEY-1...); if it has a "
                                   "passphrase, decrypt it with age first");
}

Result<std::vector<AgeRecipient>> read_age_recipients(const std::string& path) {
  const auto lines = read_key_lines(path);
  if (!lines) return fail(lines.error());
  std::vector<AgeRecipient> recipients;
  std::uint32_t number = 0;
  for (const std::string& line : *lines) {
    ++number;
    if (line.empty()) continue;
    auto recipient = parse_age_recipient(line);
    if (!recipient)
      return fail(Code::kDataLoss, path + ": " + internal::config::line_prefix(number) + recipient.error().message);
    recipients.push_back(std::move(*recipient));
  }
  if (recipients.empty()) return fail(Code::kDataLoss, path + " holds no public key");
  return recipients;
}

}  // namespace conclave::inline v1
