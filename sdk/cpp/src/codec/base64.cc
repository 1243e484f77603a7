#include <openssl/evp.h>

#include <algorithm>
#include <climits>
#include <string>
#include <string_view>

#include "conclave/text.h"

namespace conclave::inline v1 {

std::string base64_encode(std::string_view bytes) {
  constexpr std::size_t kBlockBytes = std::size_t{3} << 20;  // OpenSSL takes lengths as int
  std::string text((bytes.size() + 2) / 3 * 4, '\0');
  auto* out = reinterpret_cast<unsigned char*>(text.data());
  while (!bytes.empty()) {
    const std::size_t size = std::min(bytes.size(), kBlockBytes);
    out += EVP_EncodeBlock(out, reinterpret_cast<const unsigned char*>(bytes.data()), static_cast<int>(size));
    bytes.remove_prefix(size);
  }
  return text;
}

Result<std::string> base64_decode(std::string_view text) {
  // OpenSSL decodes '=' as zero bits wherever it appears, and counts the padding as output.
  const std::size_t padding = text.size() - std::min(text.find('='), text.size());
  if (text.size() % 4 != 0 || text.size() > INT_MAX || padding > 2 || (padding == 2 && text.back() != '='))
    return fail(Code::kInvalidArgument, "invalid base64 length or padding");
  std::string bytes(text.size() / 4 * 3, '\0');
  const int size = EVP_DecodeBlock(reinterpret_cast<unsigned char*>(bytes.data()),
                                   reinterpret_cast<const unsigned char*>(text.data()), static_cast<int>(text.size()));
  if (size < 0 || static_cast<std::size_t>(size) != bytes.size())
    return fail(Code::kInvalidArgument, "invalid base64 character");
  bytes.resize(bytes.size() - padding);
  return bytes;
}

}  // namespace conclave::inline v1
