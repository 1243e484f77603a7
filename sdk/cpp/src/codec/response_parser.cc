// Json::parse_response: builds the tree of a usual response, and leaves everything else, including all errors, to
// Json::parse.
#include <cstdint>
#include <string_view>
#include <utility>

#include "codec/json.h"
#include "codec/json_cursor.h"

namespace conclave::inline v1::internal {

namespace {

bool read_tree(JsonCursor& cursor, Json& to) {
  const char first = cursor.peek();
  if (first == '{') {
    Json::Object members;
    members.reserve(4);  // a response header
    const bool read = cursor.object(
        [&](std::string_view name) { return read_tree(cursor, members.emplace_back(name, Json()).second); });
    to = Json(std::move(members));
    return read;
  }
  if (first == '[') {
    Json::Array items;
    const bool read = cursor.array([&] { return read_tree(cursor, items.emplace_back()); });
    to = Json(std::move(items));
    return read;
  }
  if (first == '"') {
    return cursor.string_if([&to](std::string_view text) {
      unsigned char unusual = 0;  // no early exit, so that the loop is vectorized
      for (const char c : text) unusual |= static_cast<unsigned char>(!JsonCursor::is_plain(c));
      to = Json(text);
      return unusual == 0;
    });
  }
  if (const bool is_true = cursor.take("true"); is_true || cursor.take("false")) {
    to = Json(is_true);
    return true;
  }
  std::int64_t number = 0;
  if (!cursor.number(number)) return false;
  to = Json(number);
  return true;
}

}  // namespace

Result<Json> Json::parse_response(std::string_view text) {
  JsonCursor cursor(text);
  if (Json json; read_tree(cursor, json) && cursor.at_end()) return json;
  return parse(text);
}

}  // namespace conclave::inline v1::internal
