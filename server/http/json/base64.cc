#include "http/json/base64.h"

#include <algorithm>

#include "sdk/cpp/src/codec/base64.h"

namespace http {

char* write_base64(char* to, std::string_view bytes) { return conclave::internal::base64::encode(to, bytes); }

bool decode_base64(std::string_view text, std::string& out) {
  if (conclave::internal::base64::decode(text, out)) return true;
  // Other spellings are rare, so they are converted to the standard one.
  std::string plain(text);
  std::erase_if(plain, [](char c) { return c == '\r' || c == '\n'; });
  if (!plain.contains('+') && !plain.contains('/')) {
    std::ranges::replace(plain, '-', '+');
    std::ranges::replace(plain, '_', '/');
  }
  if (text.size() % 4 != 0) {
    if (plain.contains('=')) return false;
    plain.resize((plain.size() + 3) / 4 * 4, '=');
  }
  return conclave::internal::base64::decode(plain, out);
}

}  // namespace http
