// Reads the X25519 keys that age-keygen writes.
#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <system_error>

#include "age/age_text.h"
#include "age/primitives.h"
#include "codec/utf8.h"
#include "conclave/age.h"
#include "document/text.h"

namespace conclave::inline v1 {
namespace {

constexpr std::string_view kIdentityLabel = "age-secret-key-";
constexpr std::size_t kKeyFileBytesMax = 1U << 20U;
constexpr int kPollMs = 50;
constexpr std::chrono::milliseconds kPipeTimeout = std::chrono::minutes(10);  // the writer may prompt for a passphrase

// Also the kinds that are not supported: post-quantum, plugin and SSH keys. Plugins' file names are in lower case.
bool contains_identity(std::string_view text) {
  const std::string lower = internal::ascii_lowercase(text);
  return text.contains("AGE-PLUGIN-") ||
         std::ranges::any_of(std::array{"age-secret-key-1", "age-secret-key-pq-1", "private key-----"},
                             [&](const char* marker) { return lower.contains(marker); });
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
  const std::string text = internal::ascii_lowercase(given);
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

// Stops early after kKeyFileBytesMax. Returns errno, or 0. Until a named pipe has had a writer, only poll() can tell it
// from an empty one.
int read_key_bytes(int descriptor, const CallOptions& wait, std::string& bytes) {
  const auto started = std::chrono::steady_clock::now();
  std::array<char, 4096> buffer{};
  while (bytes.size() <= kKeyFileBytesMax) {
    if (pollfd wanted{descriptor, POLLIN, 0}; ::poll(&wanted, 1, kPollMs) <= 0) {
      const auto waited = std::chrono::floor<std::chrono::milliseconds>(std::chrono::steady_clock::now() - started);
      if (wait.stop.stop_requested()) return ECANCELED;
      if (waited >= wait.timeout.value_or(kPipeTimeout)) return ETIMEDOUT;
      continue;
    }
    const ssize_t count = ::read(descriptor, buffer.data(), buffer.size());
    if (count == 0) break;
    if (count < 0 && errno != EAGAIN && errno != EINTR) return errno;
    if (count > 0) bytes.append(buffer.data(), static_cast<std::size_t>(count));
  }
  return 0;
}

Code code_for_errno(int cause) {
  if (cause == ETIMEDOUT) return Code::kDeadlineExceeded;
  if (cause == ECANCELED) return Code::kCancelled;
  return cause == ENOENT ? Code::kNotFound : Code::kFailedPrecondition;
}

Result<std::vector<std::string>> read_key_lines(const std::string& path, const CallOptions& wait = {}) {
  if (contains_identity(path)) return fail(Code::kInvalidArgument, "expected the name of a file, not a private key");
  const auto unreadable = [&](const std::string& action, int cause) {
    return fail(code_for_errno(cause), action + path + ": " + std::generic_category().message(cause));
  };
  const int descriptor = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
  if (const int cause = errno; descriptor < 0) return unreadable("cannot open ", cause);
  std::string bytes;
  const int cause = read_key_bytes(descriptor, wait, bytes);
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

Result<std::vector<AgeIdentity>> read_age_identities(const std::string& path, const CallOptions& wait,
                                                     std::string* warning) {
  const auto lines = read_key_lines(path, wait);
  if (!lines) return fail(lines.error());
  std::vector<AgeIdentity> identities;
  std::string skipped;  // the number of the first such line
  for (std::size_t i = 0; i < lines->size(); ++i) {
    auto key = decode_key((*lines)[i], kIdentityLabel);
    if (key) identities.push_back({std::move(*key)});
    if (!key && !(*lines)[i].empty() && skipped.empty()) skipped = std::to_string(i + 1);
  }
  if (identities.empty()) {
    const std::string remedy =
        std::ranges::any_of(*lines, contains_identity)
            ? "check line " + skipped +
                  " for typing errors and quotes. SSH, plugin and post-quantum keys are not supported"
            : "if it has a passphrase, decrypt it with age first";
    return fail(Code::kDataLoss, path + " holds no valid private key of age-keygen (AGE-SECRET-KEY-1...); " + remedy);
  }
  if (warning != nullptr && !skipped.empty())
    *warning = path + ": line " + skipped + " is no valid private key, and is ignored";
  return identities;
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
