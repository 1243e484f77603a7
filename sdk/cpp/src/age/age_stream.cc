// The binary format of age: a header that wraps the file key for each recipient, and a payload in chunks.
#include <openssl/crypto.h>

#include <algorithm>
#include <sstream>

#include "age/age_text.h"
#include "age/primitives.h"
#include "conclave/age.h"
#include "conclave/text.h"

namespace conclave::inline v1 {
namespace internal::age {
namespace {

constexpr std::string_view kStanzaStart = "-> X25519 ";
constexpr std::string_view kHeaderEnd = "\n---";
constexpr std::size_t kMacLineBytes = 1 + 43 + 1;  // after kHeaderEnd
constexpr std::size_t kFileKeyBytes = 16;
constexpr std::size_t kPayloadSaltBytes = 16;
constexpr std::size_t kChunkBytes = 64U << 10U;
constexpr std::size_t kHeaderBytesMax = 1U << 20U;
constexpr std::size_t kRecipientsMax = 1024;  // each costs a key exchange per identity

tl::unexpected<Error> corrupt_in(const std::string& part) {
  return fail(Code::kDataLoss, "the encrypted file is corrupt or truncated in " + part);
}

tl::unexpected<Error> openssl_failure() {
  return fail(Code::kInternal, "OpenSSL cannot compute X25519, HKDF or ChaCha20-Poly1305, which age needs");
}

tl::unexpected<Error> wrong_recipient_count() {
  return fail(Code::kInvalidArgument, "an encrypted file needs 1 to " + std::to_string(kRecipientsMax) + " recipients");
}

// The header's values all have 32 bytes, so base64 pads each with one "=", which the format leaves out.
std::string encode_field(std::string_view bytes) { return base64_encode(bytes).substr(0, 43); }

// Empty if the text is invalid.
std::string decode_field(const std::string& text) {
  const std::string bytes = base64_decode(text + "=").value_or("");
  return bytes.size() == kKeyBytes && encode_field(bytes) == text ? bytes : "";
}

std::string chunk_nonce(std::uint64_t number, bool last) {
  std::string nonce(kNonceBytes, '\0');
  nonce.back() = static_cast<char>(last);
  for (std::size_t i = kNonceBytes - 2; number != 0; --i, number >>= 8U) nonce[i] = static_cast<char>(number & 0xffU);
  return nonce;
}

std::string wrapping_key(const std::string& shared, const std::string& share, const std::string& recipient) {
  return hkdf_sha256(shared, share + recipient, "age-encryption.org/v1/X25519");
}

std::string mac_line(const std::string& file_key, std::string_view header) {
  return " " + encode_field(hmac_sha256(hkdf_sha256(file_key, "", "header"), header)) + "\n";
}

Result<std::string> wrap_file_key(const std::string& file_key, const std::string& recipient) {
  const std::string ephemeral = secure_random(kKeyBytes);
  const std::string share = x25519_public(ephemeral);
  if (share.empty()) return openssl_failure();
  const std::string shared = x25519_shared(ephemeral, recipient);
  if (shared.empty()) return fail(Code::kInvalidArgument, "a recipient is not a usable X25519 key");
  const std::string body = seal(wrapping_key(shared, share, recipient), std::string(kNonceBytes, '\0'), file_key);
  if (body.empty()) return openssl_failure();
  return std::string(kStanzaStart) + encode_field(share) + "\n" + encode_field(body) + "\n";
}

struct Stanza {
  std::string share;
  std::string body;
};

// Skips the stanzas of other key types.
Result<std::vector<Stanza>> read_stanzas(const std::string& header) {
  std::vector<Stanza> stanzas;
  std::istringstream lines(header);
  for (std::string line, body; std::getline(lines, line);) {
    if (line.starts_with("-> scrypt "))
      return fail(Code::kInvalidArgument, "it is encrypted with a passphrase (scrypt); encrypt it to a public key");
    if (!line.starts_with(kStanzaStart)) continue;
    if (stanzas.size() == kRecipientsMax) return wrong_recipient_count();
    std::getline(lines, body);
    stanzas.push_back({decode_field(line.substr(kStanzaStart.size())), decode_field(body)});
    if (stanzas.back().share.empty() || stanzas.back().body.empty()) return corrupt_in("its header");
  }
  return stanzas;
}

Result<std::string> unwrap_file_key(const std::string& header, const std::vector<AgeIdentity>& identities) {
  const auto stanzas = read_stanzas(header);
  if (!stanzas) return fail(stanzas.error());
  for (const AgeIdentity& identity : identities) {
    const std::string recipient = x25519_public(identity.key);
    if (recipient.empty()) return openssl_failure();
    for (const auto& [share, body] : *stanzas) {
      const std::string shared = x25519_shared(identity.key, share);
      if (shared.empty()) return corrupt_in("its header");
      if (auto file_key = unseal(wrapping_key(shared, share, recipient), std::string(kNonceBytes, '\0'), body))
        return std::move(*file_key);
    }
  }
  return fail(Code::kPermissionDenied,
              "no identity opens it; it was encrypted to another key, or its header is corrupt");
}

}  // namespace
}  // namespace internal::age

Result<AgeWriter> AgeWriter::open(const std::vector<AgeRecipient>& recipients) {
  using namespace internal::age;
  if (recipients.empty() || recipients.size() > kRecipientsMax) return wrong_recipient_count();
  const std::string file_key = secure_random(kFileKeyBytes);
  std::string header(kVersionLine);
  for (const AgeRecipient& recipient : recipients) {
    const auto stanza = wrap_file_key(file_key, recipient.key);
    if (!stanza) return fail(stanza.error());
    header += *stanza;
  }
  header += "---";
  const std::string mac = mac_line(file_key, header);
  const std::string salt = secure_random(kPayloadSaltBytes);
  if (mac.size() != kMacLineBytes || salt.empty()) return openssl_failure();
  return AgeWriter(header + mac + salt, hkdf_sha256(file_key, salt, "payload"));
}

Result<std::string> AgeWriter::write(std::string_view bytes) {
  pending_ += bytes;
  return write_chunks(false);
}

Result<std::string> AgeWriter::finish() { return write_chunks(true); }

Result<std::string> AgeWriter::write_chunks(bool finishing) {
  using namespace internal::age;
  std::string file = std::exchange(header_, {});
  std::string_view rest = pending_;
  // A full chunk waits for another byte, because it may be the last one. So finish() finds exactly one chunk.
  while (finishing || rest.size() > kChunkBytes) {
    const std::string sealed =
        seal(key_, chunk_nonce(chunks_++, std::exchange(finishing, false)), rest.substr(0, kChunkBytes));
    if (sealed.empty()) return openssl_failure();
    file += sealed;
    rest.remove_prefix(sealed.size() - kTagBytes);
  }
  pending_.erase(0, pending_.size() - rest.size());
  return file;
}

Result<std::string> AgeReader::write(std::string_view bytes) {
  pending_ += bytes;
  if (key_.empty()) {
    if (auto read = read_header(); !read) return fail(read.error());
  }
  return key_.empty() ? std::string() : read_chunks(false);
}

Result<std::string> AgeReader::finish() {
  if (key_.empty()) return internal::age::corrupt_in("its header");
  return read_chunks(true);
}

// Leaves key_ empty if more bytes are needed.
Status AgeReader::read_header() {
  using namespace internal::age;
  if (pending_.size() < kVersionLine.size()) return {};
  const std::size_t end = pending_.find(kHeaderEnd);
  if (!pending_.starts_with(kVersionLine) || std::min(end, pending_.size()) > kHeaderBytesMax)
    return corrupt_in("its header");
  if (end == std::string::npos) return {};
  const std::string header = pending_.substr(0, end + kHeaderEnd.size());
  const std::size_t payload = header.size() + kMacLineBytes;
  if (pending_.size() < payload + kPayloadSaltBytes) return {};
  const auto file_key = unwrap_file_key(header, identities_);
  if (!file_key) return fail(file_key.error());
  const std::string mac = mac_line(*file_key, header);
  std::string key = hkdf_sha256(*file_key, pending_.substr(payload, kPayloadSaltBytes), "payload");
  if (mac.size() != kMacLineBytes || key.empty()) return openssl_failure();
  if (CRYPTO_memcmp(mac.data(), &pending_[header.size()], kMacLineBytes) != 0) return corrupt_in("its header");
  key_ = std::move(key);
  pending_.erase(0, payload + kPayloadSaltBytes);
  return {};
}

Result<std::string> AgeReader::read_chunks(bool finishing) {
  using namespace internal::age;
  std::string plain;
  std::string_view rest = pending_;
  while (finishing || rest.size() > kChunkBytes + kTagBytes) {
    const std::string_view sealed = rest.substr(0, kChunkBytes + kTagBytes);
    const auto chunk = unseal(key_, chunk_nonce(chunks_++, std::exchange(finishing, false)), sealed);
    if (!chunk || (chunk->empty() && chunks_ > 1)) return corrupt_in("chunk " + std::to_string(chunks_));
    plain += *chunk;
    rest.remove_prefix(sealed.size());
  }
  pending_.erase(0, pending_.size() - rest.size());
  return plain;
}

}  // namespace conclave::inline v1
