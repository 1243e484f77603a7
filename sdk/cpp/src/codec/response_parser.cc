// Json::parse_response: a fast reader for the JSON that members send. It accepts plain ASCII strings and integers only,
// and leaves everything else, including all errors, to Json::parse.
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "codec/json.h"

namespace conclave::inline v1::internal {

namespace {

// Each function consumes one element and returns false if it cannot.
class ResponseReader {
 public:
  explicit ResponseReader(std::string_view text) : rest_(text) {}

  bool document(Json& to) {
    if (!value(to, 0)) return false;
    skip_space();
    return rest_.empty();
  }

 private:
  static constexpr int kDepthMax = 32;

  void skip_space() {
    while (!rest_.empty() && (rest_[0] == ' ' || rest_[0] == '\n' || rest_[0] == '\r' || rest_[0] == '\t'))
      rest_.remove_prefix(1);
  }

  bool take(char wanted) {
    if (!rest_.starts_with(wanted)) skip_space();
    if (!rest_.starts_with(wanted)) return false;
    rest_.remove_prefix(1);
    return true;
  }

  bool take_word(std::string_view word) {
    if (!rest_.starts_with(word)) return false;
    rest_.remove_prefix(word.size());
    return true;
  }

  // Up to the next quotation mark. The caller must reject a backslash in the result.
  bool unchecked_string(std::string_view& to) {
    if (!take('"')) return false;
    const std::size_t end = rest_.find('"');
    if (end == std::string_view::npos) return false;
    to = rest_.substr(0, end);
    rest_.remove_prefix(end + 1);
    return true;
  }

  bool plain_string(std::string_view& to) {
    if (!unchecked_string(to)) return false;
    unsigned char unusual = 0;  // no early exit, so that the loop is vectorized
    for (const char c : to) unusual |= static_cast<unsigned char>(static_cast<signed char>(c) < ' ' || c == '\\');
    return unusual == 0;
  }

  bool bytes(std::string& to) {
    std::string_view text;
    return unchecked_string(text) && base64_decode_into(text, to);
  }

  template <class Number>
  bool quoted_integer(Number& to) {
    std::int64_t number = 0;
    if (!take('"') || !digits(number) || !take_word("\"")) return false;
    to = Number{number};
    return true;
  }

  bool digits(std::int64_t& to) {
    const auto [end, error] = std::from_chars(rest_.data(), rest_.data() + rest_.size(), to);
    const std::string_view text(rest_.data(), end);
    rest_.remove_prefix(text.size());
    const bool leading_zero = text.starts_with("-0") || (text.size() > 1 && text[0] == '0');
    return error == std::errc() && !leading_zero;
  }

  template <class Item>
  bool sequence(char open, char close, Item item) {
    if (!take(open)) return false;
    if (take(close)) return true;
    while (item()) {
      if (!take(',')) return take(close);
    }
    return false;
  }

  bool key_value_field(KeyValue& to) {
    std::string_view name;
    if (!unchecked_string(name) || !take(':')) return false;
    if (name == "key") return bytes(to.key);
    if (name == "value") return bytes(to.value);
    if (name == "create_revision") return quoted_integer(to.create_revision);
    if (name == "mod_revision") return quoted_integer(to.mod_revision);
    if (name == "version") return quoted_integer(to.version);
    return name == "lease" && quoted_integer(to.lease);
  }

  bool key_values(Json& to) {
    Json::KeyValues kvs;
    const bool read = sequence('[', ']', [&] {
      KeyValue& kv = kvs.emplace_back();
      return sequence('{', '}', [&] { return key_value_field(kv); });
    });
    to = Json(std::move(kvs));
    return read;
  }

  bool object(Json& to, int depth) {
    Json::Object members;
    members.reserve(4);  // a response header
    const bool read = sequence('{', '}', [&] {
      std::string_view name;
      if (!plain_string(name) || !take(':')) return false;
      Json& member = members.emplace_back(name, Json()).second;
      return name == "kvs" ? key_values(member) : value(member, depth);
    });
    to = Json(std::move(members));
    return read;
  }

  bool array(Json& to, int depth) {
    Json::Array items;
    const bool read = sequence('[', ']', [&] { return value(items.emplace_back(), depth); });
    to = Json(std::move(items));
    return read;
  }

  bool value(Json& to, int depth) {
    skip_space();
    if (rest_.empty() || depth == kDepthMax) return false;
    if (rest_[0] == '{') return object(to, depth + 1);
    if (rest_[0] == '[') return array(to, depth + 1);
    if (rest_[0] == '"') {
      std::string_view text;
      if (!plain_string(text)) return false;
      to = Json(text);
      return true;
    }
    if (const bool is_true = take_word("true"); is_true || take_word("false")) {
      to = Json(is_true);
      return true;
    }
    std::int64_t number = 0;
    if (!digits(number)) return false;
    to = Json(number);
    return true;
  }

  std::string_view rest_;
};

}  // namespace

Result<Json> Json::parse_response(std::string_view text) {
  if (Json json; ResponseReader(text).document(json)) return json;
  return parse(text);
}

}  // namespace conclave::inline v1::internal
