// Writes a KeyValue without reflection. Ranges and watch responses consist of little else.
#pragma once

#include <string>

#include "api/kv.pb.h"

namespace http::json {

void append_key_value(std::string& out, const mvccpb::KeyValue& kv);

}  // namespace http::json
