#include "ctl/output/json.h"

#include <openssl/evp.h>

#include "ctl/output/text.h"

namespace ctl {

void print_json(const Json& value) { print_line(value.dump(-1, ' ', false, Json::error_handler_t::replace)); }

Json without_empty(const Json& object) {
  Json kept = Json::object();
  for (auto field = object.begin(); field != object.end(); ++field) {
    if (field->is_object() || *field != Json(field->type())) kept[field.key()] = *field;
  }
  return kept;
}

std::string to_base64(std::string_view bytes) {
  std::string text((bytes.size() + 2) / 3 * 4 + 1, '\0');
  text.resize(static_cast<std::size_t>(EVP_EncodeBlock(reinterpret_cast<unsigned char*>(text.data()),
                                                       reinterpret_cast<const unsigned char*>(bytes.data()),
                                                       static_cast<int>(bytes.size()))));
  return text;
}

Json header_json(const conclave::ResponseHeader& header) {
  return without_empty({{"cluster_id", header.cluster_id},
                        {"member_id", header.member_id},
                        {"revision", number(header.revision)},
                        {"raft_term", header.raft_term}});
}

Json key_value_json(const conclave::KeyValue& kv) {
  return without_empty({{"key", to_base64(kv.key)},
                        {"create_revision", number(kv.create_revision)},
                        {"mod_revision", number(kv.mod_revision)},
                        {"version", kv.version},
                        {"value", to_base64(kv.value)},
                        {"lease", number(kv.lease)}});
}

}  // namespace ctl
