#include "document/text.h"

#include <algorithm>

#include "codec/utf8.h"

namespace conclave::inline v1::internal::config {
namespace {

// Also the no-break space and the byte order mark.
bool is_invisible(std::string_view character) {
  return is_control_character(character) || character == "\xC2\xA0" || character == kByteOrderMark;
}

std::u16string utf16_units(std::string_view bytes, bool big_endian) {
  std::u16string units;
  for (std::size_t i = 0; i + 1 < bytes.size(); i += 2) {
    const auto high = static_cast<unsigned char>(bytes[big_endian ? i : i + 1]);
    const auto low = static_cast<unsigned char>(bytes[big_endian ? i + 1 : i]);
    units += static_cast<char16_t>(high * 256U + low);
  }
  return units;
}

}  // namespace

bool equals_ignoring_case(std::string_view a, std::string_view b) {
  return std::ranges::equal(a, b, [](char x, char y) { return x == y || (is_letter(x) && (x ^ 0x20) == y); });
}

Position PositionFinder::at(std::size_t offset) {
  if (offset < offset_) *this = PositionFinder(text_);
  for (; offset_ < std::min(offset, text_.size()); ++offset_) {
    const char c = text_[offset_];
    if (c == '\n' || (c == '\r' && text_.substr(offset_, 2) != "\r\n")) {
      position_ = {position_.line + 1, 1};
    } else if (!is_utf8_continuation(c)) {
      ++position_.column;
    }
  }
  return position_;
}

tl::unexpected<Error> error_at(Position position, const ErrorText& problem) {
  std::string message = line_prefix(position.line);
  if (position.line != 0 && position.column != 0) {
    message = "line " + std::to_string(position.line) + ", column " + std::to_string(position.column) + ": ";
  }
  auto error = invalid(message + problem);
  error.value().detail.line = position.line;
  return from_origin(position.origin, std::move(error.value()));
}

std::string key_of(const Origin& origin) { return printable(origin.layer, 256) + printable(origin.name, 256); }

std::string line_prefix(std::uint32_t line) { return line == 0 ? "" : "line " + std::to_string(line) + ": "; }

std::string printable(std::string_view text, std::size_t bytes_max) {
  std::string out;
  for (std::size_t offset = 0; offset < text.size();) {
    const std::size_t length = utf8_character_length(text.substr(offset));
    const std::string_view character = text.substr(offset, std::max<std::size_t>(length, 1));
    offset += character.size();
    if (offset > bytes_max) return out + "...";
    if (length == 0 || is_invisible(character)) {
      append_escaped(out, character);
    } else {
      out += character;
    }
  }
  return out;
}

std::string quote(std::string_view text) { return '"' + printable(text) + '"'; }

ErrorText quote_value(std::string_view text) { return ErrorText::value(quote(text)); }

std::string utf8_from_utf16(std::u16string_view units) {
  std::string out;
  for (std::size_t i = 0; i < units.size(); ++i) {
    char32_t code_point = units[i];
    if ((code_point & 0xFC00U) == 0xD800 && i + 1 < units.size() && (units[i + 1] & 0xFC00U) == 0xDC00) {
      code_point = 0x10000 + ((code_point & 0x3FFU) << 10U) + (units[++i] & 0x3FFU);
    }
    append_utf8(out, code_point);
  }
  return out;
}

bool is_eight_bit_text(std::string_view bytes) {
  return utf8_prefix_length(bytes) < bytes.size() && !bytes.contains('\0') && !bytes.starts_with(kByteOrderMark) &&
         !bytes.starts_with("\xFF\xFE") && !bytes.starts_with("\xFE\xFF");
}

Result<std::string> decode_text(std::string_view bytes) {
  const bool big_endian = bytes.starts_with("\xFE\xFF");
  const bool utf16 = (big_endian || bytes.starts_with("\xFF\xFE")) && bytes.size() % 2 == 0;
  std::string text = utf16 ? utf8_from_utf16(utf16_units(bytes, big_endian)) : std::string(bytes);
  std::size_t start = 0;
  while (std::string_view(text).substr(start).starts_with(kByteOrderMark)) start += kByteOrderMark.size();
  text.erase(0, start);

  if (const std::size_t valid = utf8_prefix_length(text); valid < text.size()) {
    return error_at(PositionFinder(text).at(valid),
                    "not UTF-8 (byte " + printable(text.substr(valid, 1)) + "); save the document as UTF-8");
  }
  if (const std::size_t nul = text.find('\0'); nul != text.npos) {
    return error_at(PositionFinder(text).at(nul), "NUL character; save the document as UTF-8 text");
  }
  return text;
}

Result<std::string> decode_document(std::string_view bytes, std::size_t bytes_max) {
  if (bytes.size() > bytes_max) return error_at({}, "larger than " + std::to_string(bytes_max) + " bytes");
  auto text = decode_text(bytes);
  if (text && text->find_first_not_of(kWhiteSpace) == text->npos) return error_at({}, "the document is empty");
  return text;
}

}  // namespace conclave::inline v1::internal::config
