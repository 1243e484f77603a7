// Output for -w json, in etcdctl's form: 64-bit integers as numbers, bytes as base64, empty fields left out.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

#include "conclave/types.h"

namespace ctl {

using Json = nlohmann::ordered_json;

// One line with its line feed. Control characters are escaped, and invalid UTF-8 becomes U+FFFD.
std::string json_line(const Json& value);
void print_json(const Json& value);

// Removes the object's fields that are null, false, zero, "" or [].
Json without_empty(const Json& object);

bool is_plain_text(std::string_view bytes);  // UTF-8 without NUL, which needs no base64
Json header_json(const conclave::ResponseHeader& header);
Json key_value_json(const conclave::KeyValue& kv);

}  // namespace ctl
