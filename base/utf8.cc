#include "base/utf8.h"

#include <utf8/unchecked.h>

#include <iterator>

size_t utf8_sequence(std::string_view text) {
  text = text.substr(0, 4);
  auto end = text.begin();
  if (utf8::find_invalid(text.begin(), text.end()) != text.begin()) utf8::unchecked::next(end);
  return static_cast<size_t>(end - text.begin());
}

uint32_t first_code_point(std::string_view text) { return utf8::unchecked::peek_next(text.begin()); }

bool is_utf8(std::string_view text) { return utf8::is_valid(text.begin(), text.end()); }

void append_utf8(std::string& out, uint32_t code_point) {
  utf8::unchecked::append(code_point, std::back_inserter(out));
}
