#include "age/age_text.h"

#include <algorithm>

#include "codec/utf8.h"
#include "document/text.h"

namespace conclave::inline v1::internal::age {
namespace {

// Concatenated files have byte order marks in the middle, and pasted text has no-break and zero-width spaces.
std::string_view trim_spaces(std::string_view line) {
  return strip_any(line, {" ", "\t", "\xC2\xA0", "\xE2\x80\x8B", "\xEF\xBB\xBF"});
}

}  // namespace

std::vector<std::string> bare_lines(std::string_view bytes) {
  const auto decoded = config::decode_text(bytes);
  std::vector<std::string> lines;
  for (std::string_view rest = decoded ? *decoded : bytes; !rest.empty();) {  // a comment may have any encoding
    const std::string_view line = rest.substr(0, rest.find_first_of("\r\n"));
    lines.emplace_back(trim_spaces(line.substr(0, line.find('#'))));
    rest.remove_prefix(line.size());
    rest.remove_prefix(rest.starts_with("\r\n") ? 2 : std::min<std::size_t>(1, rest.size()));
  }
  return lines;
}

}  // namespace conclave::inline v1::internal::age
