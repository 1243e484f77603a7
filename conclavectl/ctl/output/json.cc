#include "ctl/output/json.h"

#include "conclave/text.h"
#include "ctl/output/text.h"

namespace ctl {

std::string json_line(const Json& value) {
  return escape_json(value.dump(-1, ' ', false, Json::error_handler_t::replace)) + "\n";
}

void print_json(const Json& value) { print(json_line(value)); }

Json without_empty(const Json& object) {
  Json kept = Json::object();
  for (auto field = object.begin(); field != object.end(); ++field) {
    if (field->is_object() || *field != Json(field->type())) kept[field.key()] = *field;
  }
  return kept;
}

bool is_plain_text(std::string_view bytes) { return bytes.find('\0') == bytes.npos && conclave::is_utf8(bytes); }

Json header_json(const conclave::ResponseHeader& header) {
  return without_empty({{"cluster_id", header.cluster_id},
                        {"member_id", header.member_id},
                        {"revision", number(header.revision)},
                        {"raft_term", header.raft_term}});
}

Json key_value_json(const conclave::KeyValue& kv) {
  return without_empty({{"key", conclave::base64_encode(kv.key)},
                        {"create_revision", number(kv.create_revision)},
                        {"mod_revision", number(kv.mod_revision)},
                        {"version", kv.version},
                        {"value", conclave::base64_encode(kv.value)},
                        {"lease", number(kv.lease)}});
}

}  // namespace ctl
