// Reads lines of "COMMAND JSON" and prints "ok" or the error for each:
//   schema    sets the schema for the following lines
//   document  Schema::check_document
//   nested    check_typed
//   unquoted  Schema::check for a document whose numbers and booleans are untyped text, as in YAML
//   flat      check_typed for keys, given as an object of strings
//   reloader  Schema::check for such keys
#include <iostream>
#include <string>

#include "document/set_content.h"
#include "sdk/schema/src/typed_check.h"

namespace {

namespace config = conclave::internal::config;

void remove_types(config::Value& value) {
  if (value.is(config::Value::Kind::kNumber) || value.is(config::Value::Kind::kBoolean))
    value.kind = config::Value::Kind::kUntyped;
  for (config::Value& item : value.items) remove_types(item);
  for (auto& member : value.members) remove_types(member.second);
}

conclave::Status check(const conclave::Schema& schema, const std::string& command, const std::string& json) {
  if (command == "document") return schema.check_document(json);
  auto tree = config::read_tree(config::parse_json, json, {});
  if (!tree) return conclave::fail(tree.error());
  if (command == "nested") return conclave::internal::check_typed(schema, *tree, config::Layout::kNested);
  if (command == "unquoted") {
    remove_types(*tree);
    return schema.check(config::SetAccess::make(config::content_of(std::move(*tree), config::Layout::kNested), {}));
  }
  config::TextMap keys;
  for (auto& [name, value] : tree->members) {
    value.kind = config::Value::Kind::kUntyped;
    keys.emplace(name, value.text);
  }
  if (command == "flat") return conclave::internal::check_typed(schema, *tree, config::Layout::kFlat);
  return schema.check(conclave::ConfigSet(keys, {}));
}

}  // namespace

int main() {
  auto schema = conclave::Schema::parse("true");
  for (std::string command, json; std::cin >> command && std::getline(std::cin, json);) {
    if (command == "schema") schema = conclave::Schema::parse(json);
    conclave::Status status;
    if (!schema) {
      status = conclave::fail(schema.error());
    } else if (command != "schema") {
      status = check(*schema, command, json);
    }
    std::cout << (status ? "ok" : status.error().message) << '\n';
  }
}
