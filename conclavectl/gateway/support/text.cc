#include "gateway/support/text.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "conclave/text.h"

namespace gateway {

bool is_login_failure(const conclave::Error& error) {
  return error.code == Code::kUnauthenticated || error.detail.cause == conclave::ErrorCause::kLoginRequired ||
         error.detail.cause == conclave::ErrorCause::kLoginFailed;
}

nlohmann::json parse_json(const std::string& text) try {
  return nlohmann::json::parse(text, [](int depth, nlohmann::json::parse_event_t /*event*/, nlohmann::json& /*value*/) {
    constexpr int kDepthMax = 16;
    if (depth > kDepthMax) refuse(Code::kInvalidArgument, "the JSON text is nested too deeply");
    return true;
  });
} catch (const nlohmann::json::exception& error) {
  refuse(Code::kInvalidArgument, "malformed JSON: " + excerpt(error.what()));
}

std::string json_string(std::string_view text) {
  if (std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; }))
    return std::string(1, '"').append(text) += '"';
  return nlohmann::json(text).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

// A parsed copy of a large list would take many times its size.
std::string indent_json(const std::string& json) {
  std::string text;
  std::size_t depth = 0;
  bool quoted = false;
  bool escaped = false;
  char last = ' ';
  for (const char c : json) {
    const bool opened = !quoted && (last == '{' || last == '[');
    const bool closes = !quoted && (c == '}' || c == ']');
    if (opened) ++depth;
    if (closes) --depth;
    if (opened != closes || (!quoted && last == ',')) text.append("\n").append(4 * depth, ' ');
    if (!quoted && last == ':') text += ' ';
    if (c == '"' && !escaped) quoted = !quoted;
    escaped = c == '\\' && !escaped;
    text += last = c;
  }
  text += '\n';
  return text;
}

std::string excerpt(std::string_view text) {
  constexpr std::size_t kBytesMax = 300;
  return json_string(conclave::truncate_utf8(text, kBytesMax));
}

}  // namespace gateway
