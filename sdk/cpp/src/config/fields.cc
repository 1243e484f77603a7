// The part of Fields that does not depend on the bound type: finds each field's value and checks its shape.
#include "conclave/fields.h"

#include <algorithm>

#include "config/set_content.h"

namespace conclave::inline v1::internal {
namespace config {
namespace {

tl::unexpected<Error> field_error(std::uint32_t line, std::string_view name, const ErrorText& problem) {
  return invalid(line_prefix(line) + printable(name) + ": " + problem);
}

Status check_shape(const FieldSpec& field, const Value& value) {
  if (!value.is_collection()) return {};
  if (!field.accepts_list || value.is(Value::Kind::kMapping)) {
    return field_error(value.position.line, field.name,
                       std::string("expected ") + (field.accepts_list ? "a list or " : "") +
                           "a single value, but found " + describe(value));
  }
  for (std::size_t i = 0; i < value.items.size(); ++i) {
    const Value& item = value.items[i];
    if (!item.is_collection() && !item.is(Value::Kind::kNull)) continue;
    return field_error(item.position.line, field.name,
                       "item " + std::to_string(i + 1) + " is " + (item.is_collection() ? describe(item) : "empty") +
                           ", but each item must be a single value");
  }
  return {};
}

// A missing "pool.size" must not fall back to its default if the document says `pool: 9`.
Status check_parents(const SetContent& content, const std::vector<FieldSpec>& fields, std::string_view name) {
  for (std::size_t dot = name.find('.'); dot != name.npos; dot = name.find('.', dot + 1)) {
    const std::string_view parent_name = name.substr(0, dot);
    const Value* parent = content.node(parent_name);
    if (parent == nullptr || parent->is(Value::Kind::kMapping)) continue;
    if (parent->is(Value::Kind::kList) && dot + 1 < name.size() && is_digit(name[dot + 1])) continue;
    if (std::ranges::find(fields, parent_name, &FieldSpec::name) != fields.end()) continue;
    return field_error(parent->position.line, parent_name,
                       "expected a mapping that holds " + printable(name) + ", but found " + describe(*parent));
  }
  return {};
}

// A required name is often missing because it is misspelled or misplaced, so list the first names that have no field.
std::string unknown_names(const SetContent& content, const std::vector<FieldSpec>& fields) {
  std::string names;
  int count = 0;
  for (const auto& entry : content.values) {
    const std::string& name = entry.first;
    const auto reads = [&name](const FieldSpec& field) {
      return name == field.name || name.starts_with(field.name + '.') || name == '/' + field.name;
    };
    if (std::ranges::any_of(fields, reads)) continue;
    if (++count > 3) return names + ", ...";
    const auto line = content.line_of(name);
    names += (count == 1 ? "; no field reads " : ", ") + printable(name);
    if (line != 0) names += " (line " + std::to_string(line) + ")";
  }
  return names;
}

}  // namespace
}  // namespace config

Status bind_fields(const ConfigSet& set, const std::vector<FieldSpec>& fields,
                   const std::function<Status(std::size_t, std::string_view)>& read) {
  const config::SetContent& content = config::SetAccess::content(set);
  for (std::size_t i = 0; i < fields.size(); ++i) {
    const FieldSpec& field = fields[i];
    if (const config::Value* value = content.node(field.name)) {
      if (auto fits = config::check_shape(field, *value); !fits) return fits;
    }
    if (const std::string* text = set.find(field.name)) {
      const Status done = read(i, *text);
      if (!done)
        return caused_by(config::line_prefix(content.line_of(field.name)) + config::printable(field.name),
                         done.error());
      continue;
    }
    if (content.nested) {
      if (auto fits = config::check_parents(content, fields, field.name); !fits) return fits;
    }
    if (field.required) return config::field_error(0, field.name, "missing" + config::unknown_names(content, fields));
  }
  config::SetAccess::enable_unread(set);
  return {};
}

}  // namespace conclave::inline v1::internal
