#include "codec/base64.h"

#include <algorithm>
#include <string>
#include <string_view>

#include "codec/codec.h"
#include "codec/json.h"
#include "conclave/text.h"

namespace conclave::inline v1 {

void internal::append_base64(std::string& text, std::string_view bytes) {
  const std::size_t begin = text.size();
  text.resize(begin + base64::encoded_size(bytes.size()));
  base64::encode(text.data() + begin, bytes);
}

std::string base64_encode(std::string_view bytes) {
  std::string text;
  internal::append_base64(text, bytes);
  return text;
}

bool internal::base64_decode_into(std::string_view text, std::string& bytes) { return base64::decode(text, bytes); }

Result<std::string> base64_decode(std::string_view text) {
  if (std::string bytes; internal::base64_decode_into(text, bytes)) return bytes;
  const std::size_t padding = text.size() - std::min(text.find('='), text.size());
  const bool well_formed = text.size() % 4 == 0 && (padding < 2 || (padding == 2 && text.back() == '='));
  return fail(Code::kInvalidArgument, well_formed ? "invalid base64 character" : "invalid base64 length or padding");
}

}  // namespace conclave::inline v1
