#include "http/json/key_value.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <string_view>

#include "http/json/base64.h"

namespace http::json {

void append_key_value(std::string& out, const mvccpb::KeyValue& kv) {
  constexpr size_t kDigitsMax = 20;
  constexpr size_t kFixedBytesMax = 4 * kDigitsMax + 96;  // the numbers, all names and the punctuation
  const size_t before = out.size();
  out.resize(before + kFixedBytesMax + base64_size(kv.key().size()) + base64_size(kv.value().size()));
  char* const begin = out.data() + before;
  char* at = begin;
  const auto bytes = [&at](std::string_view opening, const std::string& value) {
    if (value.empty()) return;
    at = write_base64(std::copy(opening.begin(), opening.end(), at), value);
    *at++ = '"';
  };
  const auto number = [&at](std::string_view opening, int64_t value) {
    if (value == 0) return;
    at = std::copy(opening.begin(), opening.end(), at);
    at = std::to_chars(at, at + kDigitsMax, value).ptr;
    *at++ = '"';
  };
  bytes(R"(,"key":")", kv.key());
  number(R"(,"create_revision":")", kv.create_revision());
  number(R"(,"mod_revision":")", kv.mod_revision());
  number(R"(,"version":")", kv.version());
  bytes(R"(,"value":")", kv.value());
  number(R"(,"lease":")", kv.lease());
  *begin = '{';  // replaces the first comma
  at = std::max(at, begin + 1);
  *at++ = '}';
  out.resize(static_cast<size_t>(at - out.data()));
}

}  // namespace http::json
