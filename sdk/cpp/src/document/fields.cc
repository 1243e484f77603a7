// The part of Fields that does not depend on the bound type: finds each field's value and checks its shape.
#include "conclave/fields.h"

#include <algorithm>
#include <set>

#include "document/reader.h"
#include "document/set_content.h"

namespace conclave::inline v1::internal {

// In a document that nests, a setting is a node. Otherwise it is a name together with the names below it.
struct Setting {
  const ConfigSet& set;
  std::string path = {};  // the full name
  bool is_root = false;
  const config::Value* node = nullptr;

  const config::SetContent& content() const { return config::SetAccess::content(set); }
  char separator() const { return content().document ? '.' : '/'; }
  std::string below() const { return is_root ? "" : path + separator(); }  // what the names below it begin with
  config::Position position() const { return node != nullptr ? node->position : content().position_of(path); }
};

namespace config {
namespace {

tl::unexpected<Error> setting_error(Position position, std::string_view path, const ErrorText& problem) {
  return from_origin(position.origin,
                     invalid(line_prefix(position.line) + printable(path, kPathBytesMax) + ": " + problem).value());
}

tl::unexpected<Error> wrong_shape(const Setting& at, const std::string& expected) {
  return setting_error(at.position(), at.path, "expected " + expected + ", but found " + describe(*at.node));
}

tl::unexpected<Error> wrong_value(const Setting& at, const Error& cause) {
  const Position position = at.position();
  return from_origin(position.origin,
                     caused_by(line_prefix(position.line) + printable(at.path, kPathBytesMax), cause).value());
}

bool is_nested(Shape shape) { return shape == Shape::kList || shape == Shape::kMapping; }

// A field's name may have dots, which stand for further levels or are part of a key.
const Value* descend(const Value& parent, std::string_view name) {
  for (std::size_t end = name.size(); end != 0 && end != name.npos; end = name.rfind('.', end - 1)) {
    const std::string_view first = name.substr(0, end);
    const Value* part = parent.find(first);
    const std::uint64_t index = parent.items.empty() ? 0 : parse_uint(first).value_or(parent.items.size());
    if (index < parent.items.size()) part = &parent.items[index];
    if (part != nullptr && end != name.size()) part = descend(*part, name.substr(end + 1));
    if (part != nullptr && !part->is(Value::Kind::kNull)) return part;
  }
  return nullptr;
}

// Calls `visit` with the rest of each name that begins with `prefix`, until it returns false.
template <class Visit>
void for_each_name(const SetContent& content, const std::string& prefix, const Visit& visit) {
  for (auto at = content.values.lower_bound(prefix); at != content.values.end() && at->first.starts_with(prefix);
       ++at) {
    if (!visit(std::string_view(at->first).substr(prefix.size()))) return;
  }
}

// Zero if there is no such name.
std::size_t precedence_of(const SetContent& content, std::string_view name) {
  if (content.find(name) == content.values.end()) return 0;
  const Origin* const origin = content.position_of(name).origin;
  return origin != nullptr ? origin->rank + 1 : 1;
}

// A single value hides the names below it that come from lower layers, and with `wins_ties` those of its own.
bool has_names_below(const Setting& at, bool wins_ties = false) {
  const std::size_t needed = at.is_root ? 0 : precedence_of(at.content(), at.path) + (wins_ties ? 1 : 0);
  bool found = false;
  for_each_name(at.content(), at.below(), [&](std::string_view name) {
    found = precedence_of(at.content(), at.below().append(name)) >= needed;
    return !found;
  });
  return found;
}

Setting part_of(const Setting& parent, std::string_view name) {
  const SetContent& content = parent.content();
  Setting part{.set = parent.set, .path = parent.below().append(name)};
  if (content.nested) part.node = parent.is_root ? content.node(name) : descend(*parent.node, name);
  return part;
}

bool is_present(const Setting& at, Shape shape) {
  if (at.content().nested) return at.node != nullptr;
  if (at.content().find(at.path) != at.content().values.end()) return true;
  return shape == Shape::kListOfValues ? has_numbered_values(at) : is_nested(shape) && has_names_below(at);
}

// Counts as reading it. Nothing for a collection, unless it is a list of scalars.
std::optional<std::string> take_text(const Setting& at) {
  if (at.node != nullptr) mark_read(at.set, *at.node);
  const std::string* text = at.set.find(at.path);
  if (at.node != nullptr && at.node != at.content().node(at.path)) return text_of(*at.node);
  return text != nullptr ? std::optional(*text) : std::nullopt;
}

Status check_shape(const Setting& at, bool accepts_list) {
  if (at.node == nullptr || !at.node->is_collection()) return {};
  if (!accepts_list || at.node->is(Value::Kind::kMapping))
    return wrong_shape(at, accepts_list ? "a list or a single value" : "a single value");
  for (std::size_t i = 0; i < at.node->items.size(); ++i) {
    const Value& item = at.node->items[i];
    if (!item.is_collection() && !item.is(Value::Kind::kNull)) continue;
    return setting_error(item.position, at.path,
                         "item " + std::to_string(i + 1) + " is " + (item.is_collection() ? describe(item) : "empty") +
                             ", but each item must be a single value");
  }
  return {};
}

// Without nesting, a blank value stands for an empty collection.
Status check_is_collection(const Setting& at, Value::Kind kind) {
  if (at.node != nullptr) return at.node->is(kind) ? Status() : wrong_shape(at, describe({.kind = kind}).complete());
  if (at.is_root || has_names_below(at)) return {};
  const std::string text = take_text(at).value_or("");
  if (trim_value(text).empty()) return {};
  return setting_error(
      at.position(), at.path,
      "expected names that begin with " + printable(at.below(), kPathBytesMax) + ", but found " + quote_value(text));
}

// A missing "pool.size" must not fall back to its default if the document says `pool: 9`.
Status check_parents(const Setting& at, const std::vector<FieldSpec>& fields, std::string_view name) {
  for (std::size_t dot = name.find('.'); dot != name.npos; dot = name.find('.', dot + 1)) {
    const Setting parent = part_of(at, name.substr(0, dot));
    if (parent.node == nullptr || parent.node->is(Value::Kind::kMapping)) continue;
    if (parent.node->is(Value::Kind::kList) && dot + 1 < name.size() && is_digit(name[dot + 1])) continue;
    if (std::ranges::find(fields, name.substr(0, dot), &FieldSpec::name) != fields.end()) continue;
    return wrong_shape(parent, "a mapping that holds " + printable(name));
  }
  return {};
}

// A required name is often missing because it is misspelled or misplaced, so list the first names that have no field.
std::string unknown_names(const Setting& at, const std::vector<FieldSpec>& fields) {
  std::string names;
  int count = 0;
  for_each_name(at.content(), at.below(), [&](std::string_view name) {
    const auto reads = [name = name.substr(name.starts_with('/') ? 1 : 0), whole = name](const FieldSpec& field) {
      return name == field.name || whole == field.name || name.starts_with(field.name + '.') ||
             (is_nested(field.shape) && name.starts_with(field.name + '/'));
    };
    if (std::ranges::any_of(fields, reads)) return true;
    if (++count > 3) return false;
    const std::string path = at.below().append(name);
    const Position position = at.content().position_of(path);
    std::string where = position.line == 0 ? "" : "line " + std::to_string(position.line);
    if (position.origin != nullptr) where.append(where.empty() ? "in " : " of ").append(key_of(*position.origin));
    names += (count == 1 ? "; no field reads " : ", ") + printable(path, kPathBytesMax);
    if (!where.empty()) names += " (" + where + ")";
    return true;
  });
  return count > 3 ? names + ", ..." : names;
}

// The names directly below a setting without nesting. The key of a single value may contain the separator.
std::set<std::string_view> names_below(const Setting& at, Shape of_parts) {
  std::set<std::string_view> names;
  for_each_name(at.content(), at.below(), [&](std::string_view name) {
    if (!name.empty()) names.insert(is_nested(of_parts) ? name.substr(0, name.find(at.separator())) : name);
    return true;
  });
  return names;
}

Status read_split_items(const Setting& at, const ReadPart& read) {
  const auto items = parse_list(take_text(at).value_or(""));
  if (!items) return wrong_value(at, items.error());
  for (const std::string& text : *items) {
    const Value item{.kind = Value::Kind::kUntyped, .position = at.position(), .text = text};
    if (auto done = read({}, {.set = at.set, .path = at.path, .node = &item}); !done) return done;
  }
  return {};
}

// The indexes give the order, and may have gaps.
Status read_numbered_items(const Setting& at, const ReadPart& read) {
  std::map<std::uint64_t, std::string_view> numbered;
  for (const std::string_view name : names_below(at, Shape::kList)) {
    const auto index = parse_uint(name);
    if (!index || !numbered.emplace(*index, name).second)
      return setting_error({}, at.below().append(name), "each item of a list needs its own number");
  }
  for (const auto& [index, name] : numbered) {
    if (auto done = read(name, {.set = at.set, .path = at.below().append(name)}); !done) return done;
  }
  return {};
}

}  // namespace
}  // namespace config

Status read_root(const ConfigSet& set, const std::function<Status(const Setting&)>& read) {
  auto done = read({.set = set, .is_root = true});
  if (done) config::SetAccess::enable_unread(set);
  return done;
}

Status read_text(const Setting& at, Shape shape, const std::function<Status(std::string_view)>& read) {
  if (auto fits = config::check_shape(at, shape != Shape::kValue); !fits) return fits;
  const auto text = config::take_text(at);
  if (!text) return config::setting_error({}, at.path, "expected a single value, but found names below it");
  const Status done = read(*text);
  return done ? done : config::wrong_value(at, done.error());
}

Status read_fields(const Setting& at, const std::vector<FieldSpec>& fields,
                   const std::function<Status(std::size_t, const Setting&)>& read) {
  if (const auto& known = at.content().field_names) {
    const MutexGuard lock(known->mutex);
    for (const FieldSpec& field : fields) known->names.insert(field.name);
  }
  if (auto fits = config::check_is_collection(at, config::Value::Kind::kMapping); !fits) return fits;
  for (std::size_t i = 0; i < fields.size(); ++i) {
    const FieldSpec& field = fields[i];
    const Setting part = config::part_of(at, field.name);
    if (config::is_present(part, field.shape)) {
      if (auto done = read(i, part); !done) return done;
      continue;
    }
    if (auto fits = config::check_parents(at, fields, field.name); !fits) return fits;
    if (at.is_root && !at.content().document && field.name.starts_with('/') &&
        config::is_present(config::part_of(at, field.name.substr(1)), field.shape)) {
      return config::setting_error({}, part.path,
                                   "the slash belongs to the prefix; name the field " + field.name.substr(1));
    }
    if (field.required) {
      return config::setting_error(at.is_root ? config::Position() : at.position(), part.path,
                                   "missing" + config::unknown_names(at, fields));
    }
  }
  return {};
}

Status read_entries(const Setting& at, Shape of_entries, const ReadPart& read) {
  if (auto fits = config::check_is_collection(at, config::Value::Kind::kMapping); !fits) return fits;
  if (at.node != nullptr) {
    for (const auto& [key, entry] : at.node->members) {
      // In YAML, a name without anything after it lists an entry that keeps its defaults.
      const config::Value listed{.kind = config::Value::Kind::kMapping, .position = entry.position};
      const bool is_null = entry.is(config::Value::Kind::kNull);
      if (is_null && (!entry.text.empty() || of_entries != Shape::kMapping)) continue;
      const Setting part{.set = at.set, .path = at.below() + key, .node = is_null ? &listed : &entry};
      if (auto done = read(key, part); !done) return done;
    }
    return {};
  }
  if (!config::has_names_below(at)) return {};
  for (const std::string_view key : config::names_below(at, of_entries)) {
    if (at.content().document && config::is_nested(of_entries))
      return config::setting_error({}, at.path, "needs a format that nests, because the keys of a map may have dots");
    if (auto done = read(key, {.set = at.set, .path = at.below().append(key)}); !done) return done;
  }
  return {};
}

bool has_numbered_values(const Setting& at) {
  const auto is_number = [](std::string_view name) { return parse_uint(name).has_value(); };
  return !at.content().nested && config::has_names_below(at, true) &&
         std::ranges::all_of(config::names_below(at, Shape::kValue), is_number);
}

Status read_items(const Setting& at, Shape of_items, const ReadPart& read) {
  const bool is_text = at.node != nullptr ? !at.node->is_collection() : !config::has_names_below(at);
  if (is_text && of_items != Shape::kMapping) return config::read_split_items(at, read);
  if (auto fits = config::check_is_collection(at, config::Value::Kind::kList); !fits) return fits;
  if (at.node == nullptr) return is_text ? Status() : config::read_numbered_items(at, read);
  config::mark_read(at.set, *at.node);
  (void)at.set.find(at.path);  // a list of scalars has one name
  for (std::size_t i = 0; i < at.node->items.size(); ++i) {
    const config::Value& item = at.node->items[i];
    if (item.is(config::Value::Kind::kNull))
      return config::setting_error(item.position, at.path, "item " + std::to_string(i + 1) + " is empty");
    if (auto done = read({}, {.set = at.set, .path = at.below() + std::to_string(i), .node = &item}); !done)
      return done;
  }
  return {};
}

}  // namespace conclave::inline v1::internal
