#include "tls/pem.h"

#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <system_error>

#include "base/check.h"

namespace http {
namespace {

constexpr size_t kTlsFileBytesMax = size_t{64} * 1024 * 1024;
constexpr size_t kTlsFileChunkBytes = size_t{16} * 1024;

using Bio = std::unique_ptr<BIO, decltype(&BIO_free)>;

// OpenSSL silently skips a block whose BEGIN marker does not start a line, so the markers are put on their own lines.
// PEM is ASCII: dropping all other bytes removes byte order marks and decodes UTF-16.
Bio open_pem(const std::string& content) {
  std::string text;
  for (const char c : content) {
    if (c == '\0' || static_cast<unsigned char>(c) > '~') continue;
    const bool line_start = text.empty() || text.back() == '\n';
    if (c == '\r' || c == '\n') {
      while (text.ends_with(' ') || text.ends_with('\t')) text.pop_back();
      if (!line_start) text += '\n';
    } else if (!line_start || (c != ' ' && c != '\t')) {
      text += c;
    }
    if (constexpr std::string_view kJoined = "----------BEGIN"; text.ends_with(kJoined)) {
      text.insert(text.size() - std::string_view("-----BEGIN").size(), "\n");
    }
  }
  text += '\n';
  Bio bio(BIO_new(BIO_s_mem()), BIO_free);
  CHECK(bio != nullptr && BIO_write(bio.get(), text.data(), static_cast<int>(text.size())) > 0, "out of memory");
  BIO_set_mem_eof_return(bio.get(), 0);
  return bio;
}

int no_password(char* /*buffer*/, int /*size*/, int /*writing*/, void* /*data*/) { return -1; }

template <class Object, class Read>
Result<std::vector<std::shared_ptr<Object>>> read_blocks(const std::string& content, Read read, void (*free)(Object*)) {
  ERR_clear_error();
  const Bio bio = open_pem(content);
  std::vector<std::shared_ptr<Object>> objects;
  while (Object* const object = read(bio.get(), nullptr, no_password, nullptr)) objects.emplace_back(object, free);
  const auto error = ERR_peek_last_error();
  const bool at_end = ERR_GET_LIB(error) == ERR_LIB_PEM && ERR_GET_REASON(error) == PEM_R_NO_START_LINE;
  const std::string reason = take_openssl_error();
  if (!at_end)
    return fail(Code::kInvalidArgument, "block " + std::to_string(objects.size() + 1) + " is damaged: " + reason);
  if (objects.empty()) return fail(Code::kInvalidArgument, "the file contains none");
  return objects;
}

}  // namespace

std::string take_openssl_error() {
  const char* const reason = ERR_reason_error_string(ERR_peek_error());
  ERR_clear_error();
  return reason != nullptr ? reason : "unknown error";
}

Result<std::string> read_tls_file(const std::string& path) {
  const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return fail(Code::kInvalidArgument, std::generic_category().message(errno));
  std::string content;
  std::array<char, kTlsFileChunkBytes> chunk{};
  int error = 0;
  while (error == 0) {
    const ssize_t size = ::read(file, chunk.data(), chunk.size());
    if (size == 0) break;
    if (size > 0) content.append(chunk.data(), static_cast<size_t>(size));
    if (size < 0 && errno != EINTR) error = errno;
    if (content.size() > kTlsFileBytesMax) error = EFBIG;
  }
  ::close(file);
  if (error != 0) return fail(Code::kInvalidArgument, std::generic_category().message(error));
  return content;
}

Result<CertificateChain> parse_certificates(const std::string& content) {
  return read_blocks<X509>(content, PEM_read_bio_X509_AUX, X509_free);
}

Result<PrivateKey> parse_private_key(const std::string& content) {
  const Bio bio = open_pem(content);
  PrivateKey key(PEM_read_bio_PrivateKey(bio.get(), nullptr, no_password, nullptr), EVP_PKEY_free);
  ERR_clear_error();
  if (key == nullptr) return fail(Code::kInvalidArgument, "the file contains no intact, unencrypted private key");
  return key;
}

Result<RevocationLists> parse_revocation_lists(const std::string& content) {
  const auto* const begin = reinterpret_cast<const unsigned char*>(content.data());
  const unsigned char* end = begin;
  const std::shared_ptr<X509_CRL> der(d2i_X509_CRL(nullptr, &end, static_cast<long>(content.size())), X509_CRL_free);
  if (der == nullptr) return read_blocks<X509_CRL>(content, PEM_read_bio_X509_CRL, X509_CRL_free);
  if (content.find_first_not_of("\r\n", static_cast<size_t>(end - begin)) != std::string::npos) {
    return fail(Code::kInvalidArgument, "data follows the first DER list; use PEM for several lists");
  }
  return RevocationLists{der};
}

}  // namespace http
