// Errors, and users' text in JSON and messages.
#pragma once

#include <functional>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>
#include <utility>

#include "conclave/result.h"

namespace gateway {

using conclave::Code;
using Log = std::function<void(const std::string& line)>;  // called from any thread

// Ends the current request. The code selects the HTTP status.
[[noreturn]] inline void refuse(Code code, std::string message) {
  throw conclave::Exception({.code = code, .message = std::move(message)});
}

bool is_login_failure(const conclave::Error& error);

nlohmann::json parse_json(const std::string& text);  // refuses malformed or deeply nested text
std::string json_string(std::string_view text);      // with quotes; invalid UTF-8 is replaced
std::string excerpt(std::string_view text);          // likewise, but shortened, for messages

std::string indent_json(const std::string& json);  // `json` is valid, and has no spaces outside strings

[[noreturn]] inline void refuse_concurrent_change(const std::string& name) {
  refuse(Code::kAborted, "another request changed " + excerpt(name) + " at the same time");
}

[[noreturn]] inline void refuse_unknown_id(const std::string& id) {
  refuse(Code::kNotFound, "Unknown service ID " + excerpt(id) +
                              ": it is not registered through a gateway; if users share the ID, add ?service=NAME; a "
                              "replica may be listed as ID@HOST");
}

// Appends an item to an open JSON array or object.
inline void append_item(std::string& json, const std::string& item) {
  if (json.size() > 1) json += ',';
  json += item;
}

template <class Strings>
std::string json_array(const Strings& strings) {
  std::string json = "[";
  for (const auto& text : strings) append_item(json, json_string(text));
  return json + "]";
}

template <class StringMap>
std::string json_object(const StringMap& strings) {
  std::string json = "{";
  for (const auto& [name, text] : strings) append_item(json, json_string(name) + ":" + json_string(text));
  return json + "}";
}

}  // namespace gateway
