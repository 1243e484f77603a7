// Encryption in the age file format (https://age-encryption.org/v1), with the X25519 keys that age-keygen writes.
// Errors never quote a key, plain text or an encrypted file. The functions are safe from all threads.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "conclave/call.h"
#include "conclave/result.h"

namespace conclave {
inline namespace v1 {

// A private key.
struct AgeIdentity {
  std::string key;  // 32 bytes
  friend bool operator==(const AgeIdentity&, const AgeIdentity&) = default;
};

// A public key.
struct AgeRecipient {
  std::string key;  // 32 bytes
};

// Reads a public key, "age1...". Anything else is kInvalidArgument.
Result<AgeRecipient> parse_age_recipient(std::string_view text);

// Returns the private keys of an identity file, at least one. It skips any line that is no key, comment or blank
// line, and describes the first of those in `warning`. `wait` limits the wait for a pipe, by default to ten minutes.
//
//   kInvalidArgument                `path` is itself a private key
//   kNotFound, kFailedPrecondition  the file is missing, or cannot be read
//   kDataLoss                       it holds no valid key, or exceeds 1 MiB
//   kDeadlineExceeded, kCancelled   the writer of a pipe has not closed it
Result<std::vector<AgeIdentity>> read_age_identities(const std::string& path, const CallOptions& wait = {},
                                                     std::string* warning = nullptr);

// Like read_age_identities, for a file of public keys. A line that is no key, comment or blank line is kDataLoss.
Result<std::vector<AgeRecipient>> read_age_recipients(const std::string& path);

// Returns an armored (ASCII) file that the identity of any one recipient opens. Each call returns different bytes.
// kInvalidArgument unless there are 1 to 1,024 usable recipients.
Result<std::string> age_encrypt(std::string_view plain, const std::vector<AgeRecipient>& recipients);

// Returns the plain text of a binary or armored file.
//
//   kPermissionDenied  its header is well-formed, but no identity fits
//   kInvalidArgument   it is no age file, needs a passphrase, or has more than 1,024 recipients
//   kDataLoss          it is corrupt or truncated
Result<std::string> age_decrypt(std::string_view file, const std::vector<AgeIdentity>& identities);

// Whether the bytes begin as a binary or armored age file does.
bool is_age_file(std::string_view bytes);

// "app.yaml" for "app.yaml.age", in any letter case. Nothing for other names, and for ".age" alone.
std::optional<std::string_view> name_without_age(std::string_view name);

// Encrypts a stream of any size to a binary file. For one thread at a time; unusable after an error or finish().
class AgeWriter {
 public:
  // Fails as age_encrypt does.
  static Result<AgeWriter> open(const std::vector<AgeRecipient>& recipients);
  // Takes the next plain text and returns the next bytes of the file, possibly none.
  Result<std::string> write(std::string_view bytes);
  // Returns the rest of the file.
  Result<std::string> finish();

 private:
  AgeWriter(std::string header, std::string key) : header_(std::move(header)), key_(std::move(key)) {}
  Result<std::string> write_chunks(bool finishing);

  std::string header_;  // until it is returned
  std::string key_;
  std::string pending_;
  std::uint64_t chunks_ = 0;
};

// Decrypts a binary file of any size, with the errors of age_decrypt. For one thread at a time; unusable after an error
// or finish().
class AgeReader {
 public:
  explicit AgeReader(std::vector<AgeIdentity> identities) : identities_(std::move(identities)) {}
  // Takes the next bytes of the file and returns the next authenticated plain text, possibly none.
  Result<std::string> write(std::string_view bytes);
  // Returns the rest of the plain text. Only its success shows that the file was complete.
  Result<std::string> finish();

 private:
  Status read_header();
  Result<std::string> read_chunks(bool finishing);

  std::vector<AgeIdentity> identities_;
  std::string key_;  // empty until the header is read
  std::string pending_;
  std::uint64_t chunks_ = 0;
};

}  // namespace v1
}  // namespace conclave
