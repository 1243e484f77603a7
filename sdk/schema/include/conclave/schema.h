// Configuration against a JSON Schema, before it is bound: the same rules that editors and other programs use.
//
//   auto schema = conclave::Schema::parse(text);
//   options.bind = conclave::with_schema(*schema, fields);              // all keys below the prefix, as one object
//   options.bind = conclave::yaml_document("app.yaml", conclave::with_schema(*schema, fields));  // any document format
//   options.bind = conclave::with_schema("app.json", *schema, decode);  // one key that holds a JSON document
//
// Drafts 4, 6, 7, 2019-09 and 2020-12. `format` and unknown keywords are not checked. Nothing is ever fetched: a $ref
// leads to another place of the same schema. parse refuses $dynamicRef and $recursiveRef. See docs/use/schemas.md.
//
// Schemas and documents of more than 1 MiB, or nested deeper than 64, are refused, and patterns of more than 4 KiB. So
// is a document that its schema has too much to do with: about a second's work.
//
// Link conclave::schema. It uses PCRE2.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "conclave/fields.h"
#include "conclave/result.h"

namespace conclave {
inline namespace v1 {

namespace internal {
struct SchemaAccess;
struct SchemaRules;
}  // namespace internal

// Cheap to copy; safe from all threads.
class Schema {
 public:
  // kInvalidArgument with the place in the schema: "Schema: properties.workers.minimum: "1" is not a number".
  static Result<Schema> parse(std::string_view text);

  // Follows the specification of the draft that $schema names, by default 2020-12.
  // kInvalidArgument with the first value that is wrong: "line 3: pool.workers: 80 is more than 64".
  Status check_document(std::string_view json) const;

  // Checks the keys of a prefix, or the document that the set was read from. Nested properties and dotted names
  // ("pool.workers") match each other. Text without a type of its own (a key's value, an unquoted YAML scalar) is read
  // as the schema asks, by the rules of Fields: "8" as an integer, "north, south" as an array. The keywords of all
  // drafts apply, also beside a $ref. It accepts all values that can be published against this schema.
  Status check(const ConfigSet& set) const;

  // Like check, but returns the set to bind: a value that matched an `enum` or `const` apart from surrounding white
  // space has that white space removed.
  Result<ConfigSet> accept(const ConfigSet& set) const;

 private:
  friend struct internal::SchemaAccess;
  explicit Schema(std::shared_ptr<const internal::SchemaRules> rules) : rules_(std::move(rules)) {}
  std::shared_ptr<const internal::SchemaRules> rules_;
};

// A `bind` for ConfigReloader: `bind` gets only what the schema allows.
template <class Bind>
auto with_schema(Schema schema, Bind bind) {
  return [schema = std::move(schema),
          bind = std::move(bind)](const ConfigSet& set) -> std::invoke_result_t<const Bind&, const ConfigSet&> {
    auto accepted = schema.accept(set);
    if (!accepted) return fail(std::move(accepted.error()));
    return bind(std::as_const(*accepted));
  };
}

// The same for the JSON document under the key `name`; errors begin with it. `bind` gets the whole set.
template <class Bind>
auto with_schema(std::string name, Schema schema, Bind bind) {
  return [name = std::move(name), schema = std::move(schema),
          bind = std::move(bind)](const ConfigSet& set) -> std::invoke_result_t<const Bind&, const ConfigSet&> {
    const std::string* text = set.find(name);
    if (text == nullptr) return fail(Code::kInvalidArgument, name + ": missing");
    if (auto checked = schema.check_document(*text); !checked) return internal::caused_by(name, checked.error());
    return bind(set);
  };
}

}  // namespace v1
}  // namespace conclave
