#include "ctl/backup/age.h"

#include <openssl/crypto.h>

#include <sstream>

#include "conclave/text.h"
#include "ctl/backup/crypto.h"
#include "ctl/output/failure.h"

namespace ctl::backup {
namespace {

constexpr std::string_view kVersionLine = "age-encryption.org/v1\n";
constexpr std::string_view kStanzaStart = "-> X25519 ";
constexpr std::string_view kHeaderEnd = "\n---";
constexpr std::size_t kMacLineBytes = 1 + 43 + 1;  // after kHeaderEnd
constexpr std::size_t kFileKeyBytes = 16;
constexpr std::size_t kPayloadSaltBytes = 16;
constexpr std::size_t kChunkBytes = 64U << 10U;
constexpr std::size_t kHeaderBytesMax = 1U << 20U;

Failure corrupt_encryption(const std::string& part) {
  return Failure(Exit::kInvalidInput, "the encrypted file is corrupt or truncated in " + part);
}

// The header's values all have 32 bytes, so base64 pads each with one "=", which the format leaves out.
std::string encode_field(std::string_view bytes) { return conclave::base64_encode(bytes).substr(0, 43); }

std::string decode_field(const std::string& text) {
  const auto bytes = conclave::base64_decode(text + "=");
  if (!bytes || bytes->size() != kX25519Bytes || encode_field(*bytes) != text) throw corrupt_encryption("its header");
  return *bytes;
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

std::string wrap_file_key(const std::string& file_key, const std::string& recipient) {
  const std::string ephemeral = random_bytes(kX25519Bytes);
  const std::string share = x25519_public(ephemeral);
  const auto shared = x25519_shared(ephemeral, recipient);
  if (!shared) throw Failure(Exit::kBadArguments, "a recipient is not a usable X25519 key");
  const std::string body = seal(wrapping_key(*shared, share, recipient), std::string(kNonceBytes, '\0'), file_key);
  return std::string(kStanzaStart) + encode_field(share) + "\n" + encode_field(body) + "\n";
}

std::string unwrap_file_key(const std::string& header, const std::vector<std::string>& identities) {
  std::istringstream lines(header);
  for (std::string line; std::getline(lines, line);) {
    if (!line.starts_with(kStanzaStart)) continue;
    const std::string share = decode_field(line.substr(kStanzaStart.size()));
    std::getline(lines, line);
    const std::string body = decode_field(line);
    for (const std::string& identity : identities) {
      const auto shared = x25519_shared(identity, share);
      if (!shared) throw corrupt_encryption("its header");
      const std::string key = wrapping_key(*shared, share, x25519_public(identity));
      if (const auto file_key = unseal(key, std::string(kNonceBytes, '\0'), body)) return *file_key;
    }
  }
  throw Failure(Exit::kError,
                "no key of --identity opens it; it was encrypted to another key, or its header is corrupt");
}

}  // namespace

AgeWriter::AgeWriter(const std::vector<std::string>& recipients, Sink sink) : sink_(std::move(sink)) {
  const std::string file_key = random_bytes(kFileKeyBytes);
  std::string header(kVersionLine);
  for (const std::string& recipient : recipients) header += wrap_file_key(file_key, recipient);
  header += "---";
  const std::string salt = random_bytes(kPayloadSaltBytes);
  key_ = hkdf_sha256(file_key, salt, "payload");
  sink_(header + mac_line(file_key, header) + salt);
}

void AgeWriter::write(std::string_view bytes) {
  pending_ += bytes;
  std::string_view rest = pending_;
  // A full chunk waits for another byte, because it may be the last one.
  for (; rest.size() > kChunkBytes; rest.remove_prefix(kChunkBytes))
    sink_(seal(key_, chunk_nonce(chunks_++, false), rest.substr(0, kChunkBytes)));
  pending_.erase(0, pending_.size() - rest.size());
}

void AgeWriter::finish() { sink_(seal(key_, chunk_nonce(chunks_++, true), pending_)); }

void AgeReader::write(std::string_view bytes) {
  pending_ += bytes;
  if (key_.empty() && !read_header()) return;
  while (pending_.size() > kChunkBytes + kTagBytes) read_chunk(false);
}

void AgeReader::finish() {
  if (key_.empty()) throw corrupt_encryption("its header");
  read_chunk(true);
}

bool AgeReader::read_header() {
  if (pending_.size() < kVersionLine.size()) return false;
  if (!pending_.starts_with(kVersionLine) || pending_.size() > kHeaderBytesMax) throw corrupt_encryption("its header");
  const std::size_t end = pending_.find(kHeaderEnd);
  if (end == std::string::npos) return false;
  const std::string header = pending_.substr(0, end + kHeaderEnd.size());
  const std::size_t payload = header.size() + kMacLineBytes;
  if (pending_.size() < payload + kPayloadSaltBytes) return false;
  const std::string file_key = unwrap_file_key(header, identities_);
  if (CRYPTO_memcmp(mac_line(file_key, header).data(), &pending_[header.size()], kMacLineBytes) != 0)
    throw corrupt_encryption("its header");
  key_ = hkdf_sha256(file_key, pending_.substr(payload, kPayloadSaltBytes), "payload");
  pending_.erase(0, payload + kPayloadSaltBytes);
  return true;
}

void AgeReader::read_chunk(bool last) {
  const std::string_view sealed = std::string_view(pending_).substr(0, kChunkBytes + kTagBytes);
  const auto plain = unseal(key_, chunk_nonce(chunks_++, last), sealed);
  if (!plain || (plain->empty() && chunks_ > 1)) throw corrupt_encryption("chunk " + std::to_string(chunks_));
  pending_.erase(0, sealed.size());
  sink_(*plain);
}

}  // namespace ctl::backup
