// Json::parse: builds the value from the parser's SAX events, without an intermediate tree.
#include <algorithm>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "codec/json.h"
#include "codec/json_library.h"

namespace conclave::inline v1::internal {

namespace {

// Service records and cache files hold the application's strings as they are, which may not be UTF-8, and the parser
// accepts only UTF-8. Such text is parsed with each byte above 0x7f mapped to the private-use code point U+10FF00 +
// byte.
constexpr std::string_view kMaskLead = "\xf4\x8f";

std::string mask_high_bytes(std::string_view text) {
  std::string masked;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte < 0x80) {
      masked += c;
      continue;
    }
    masked += kMaskLead;
    masked += static_cast<char>(0xbc | byte >> 6);
    masked += static_cast<char>(0x80 | (byte & 0x3f));
  }
  return masked;
}

std::string unmask_high_bytes(std::string_view masked) {
  std::string text;
  while (!masked.empty()) {
    const bool mapped = masked.starts_with(kMaskLead) && (masked[2] & 0xfe) == 0xbe;
    text += mapped ? static_cast<char>((masked[2] & 0x03) << 6 | (masked[3] & 0x3f)) : masked[0];
    masked.remove_prefix(mapped ? 4 : 1);
  }
  return text;
}

class JsonBuilder {
 public:
  explicit JsonBuilder(bool masked) : masked_(masked) { open_.reserve(4); }

  Result<Json> parse(std::string_view text) {
    using Parser = conclave_nlohmann::json;
    if (!parse_json_events(text.data(), text.data() + text.size(), this, Parser::input_format_t::json,
                           /*strict=*/true, /*ignore_comments=*/true))
      return fail(Code::kInvalidArgument, error_);
    return std::move(root_);
  }

  bool null() { return add(Json()); }
  bool boolean(bool value) { return add(value); }
  bool number_integer(std::int64_t value) { return add(value); }
  bool number_unsigned(std::uint64_t value) {
    if (value > std::numeric_limits<std::int64_t>::max()) return add(static_cast<double>(value));
    return add(static_cast<std::int64_t>(value));
  }
  bool number_float(double value, const std::string&) { return add(value); }
  bool string(std::string& text) { return add(restore(text)); }
  bool binary(conclave_nlohmann::json::binary_t&) { return false; }  // JSON text has none

  bool start_object(std::size_t) { return open(true); }
  bool key(std::string& name) {
    open_.back().members.emplace_back(restore(name), Json());
    return true;
  }
  bool end_object() {
    Json::Object members = std::move(open_.back().members);
    open_.pop_back();
    std::sort(members.begin(), members.end(), [](const auto& a, const auto& b) { return a.first < b.first; });
    return add(std::move(members));
  }

  bool start_array(std::size_t) { return open(false); }
  bool end_array() {
    Json::Array items = std::move(open_.back().items);
    open_.pop_back();
    return add(std::move(items));
  }

  // Keeps the position and the reason. Drops the exception's id and the quoted input, which has no size limit.
  bool parse_error(std::size_t, const std::string&, const conclave_nlohmann::json::exception& error) {
    std::string_view reason = error.what();
    reason.remove_prefix(reason.find("] ") + 2);
    error_ = reason.substr(0, std::min(reason.find("; last read"), reason.find(" parsing '")));
    return false;
  }

 private:
  struct Container {
    bool is_object = false;
    Json::Object members = {};
    Json::Array items = {};
  };

  std::string restore(const std::string& parsed) const { return masked_ ? unmask_high_bytes(parsed) : parsed; }

  bool open(bool is_object) {
    if (open_.size() == Json::kDepthMax) {
      error_ = "JSON is nested deeper than " + std::to_string(Json::kDepthMax) + " levels";
      return false;
    }
    open_.push_back({.is_object = is_object});
    if (is_object) open_.back().members.reserve(6);  // the members of a key-value
    return true;
  }

  bool add(Json value) {
    if (open_.empty()) {
      root_ = std::move(value);
    } else if (open_.back().is_object) {
      open_.back().members.back().second = std::move(value);
    } else {
      open_.back().items.push_back(std::move(value));
    }
    return true;
  }

  const bool masked_;
  std::vector<Container> open_;
  Json root_;
  std::string error_;
};

}  // namespace

Result<Json> Json::parse(std::string_view text) {
  // The parser would stop at a NUL byte and ignore the rest.
  if (text.find('\0') != std::string_view::npos) return fail(Code::kInvalidArgument, "JSON contains a NUL byte");
  auto json = JsonBuilder(false).parse(text);
  if (json || is_utf8(text)) return json;
  return JsonBuilder(true).parse(mask_high_bytes(text));
}

}  // namespace conclave::inline v1::internal
