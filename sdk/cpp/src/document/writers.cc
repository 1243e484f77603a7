#include "document/writers.h"

#include <algorithm>
#include <cmath>
#include <vector>

#include "codec/utf8.h"

namespace conclave::inline v1::internal::config {
namespace {

// A string in the syntax that the three formats share. YAML forbids the most characters, or takes them for line ends.
std::string double_quoted(std::string_view text) {
  constexpr std::string_view kHexDigits = "0123456789abcdef";
  std::string out = "\"";
  while (!text.empty()) {
    const std::string_view character = text.substr(0, std::max<std::size_t>(utf8_character_length(text), 1));
    text.remove_prefix(character.size());
    unsigned code = static_cast<unsigned char>(character.front());
    if (character.size() > 1) code &= 0x7fU >> character.size();
    for (const unsigned char next : character.substr(1)) code = code << 6U | (next & 0x3fU);
    if (code == '\n') {
      out += "\\n";
    } else if (code < 0x20 || (code >= 0x7f && code < 0xa0) || code == 0x2028 || code == 0x2029 || code == 0xfeff ||
               code == 0xfffe || code == 0xffff) {
      out += "\\u";
      for (const unsigned shift : {12U, 8U, 4U, 0U}) out += kHexDigits[code >> shift & 15U];
    } else {
      out.append(code == '"' || code == '\\' ? "\\" : "").append(character);
    }
  }
  return out + '"';
}

bool has_parts(const Value& value) { return !value.items.empty() || !value.members.empty(); }

std::vector<const Value::Member*> in_order(const Value& mapping) {
  std::vector<const Value::Member*> members;
  members.reserve(mapping.members.size());
  for (const Value::Member& member : mapping.members) members.push_back(&member);
  std::ranges::sort(members, {}, [](const Value::Member* member) { return member->second.order; });
  return members;
}

// Whether a scalar that was unquoted can also be so on a line of its own. One that cannot is a string in any case.
bool fits_unquoted(std::string_view text) {
  return text != "-" && text != "?" && !text.ends_with(':') && !text.starts_with("---") && !text.starts_with("...") &&
         !text.contains('\n') && !text.contains("\xE2\x80\xA8") && !text.contains("\xE2\x80\xA9");
}

// Anything without parts.
std::string leaf_text(const Value& value) {
  if (value.is_collection()) return value.is(Value::Kind::kList) ? "[]" : "{}";
  const bool quoted = (value.is(Value::Kind::kString) && !value.unquoted) || !fits_unquoted(value.text);
  return quoted ? double_quoted(value.text) : value.text;
}

void append_json(std::string& out, const Value& value, const std::string& indent) {
  if (!has_parts(value)) {
    out += leaf_text(value);
    return;
  }
  const std::string inner = indent + "  ";
  out += value.is(Value::Kind::kList) ? '[' : '{';
  for (const Value& item : value.items) {
    out.append(&item == value.items.data() ? "\n" : ",\n").append(inner);
    append_json(out, item, inner);
  }
  for (const Value::Member* member : in_order(value)) {
    out.append(out.ends_with('{') ? "\n" : ",\n").append(inner).append(double_quoted(member->first) + ": ");
    append_json(out, member->second, inner);
  }
  out.append("\n").append(indent).append(value.is(Value::Kind::kList) ? "]" : "}");
}

void append_yaml(std::string& out, const Value& value, const std::string& indent) {
  const auto append_part = [&](const std::string& lead, const Value& part) {
    out.append(indent).append(lead).append(part.tag ? " " + *part.tag : "");
    out.append(has_parts(part) ? "\n" : " " + leaf_text(part) + "\n");
    append_yaml(out, part, indent + "  ");
  };
  for (const Value& item : value.items) append_part("-", item);
  for (const Value::Member* entry : in_order(value)) {
    const auto& [name, member] = *entry;
    constexpr std::size_t kImplicitKeyBytesMax = 1000;
    const bool plain = member.unquoted_key && !name.empty() && fits_unquoted(name);
    std::string key = plain ? name : double_quoted(name);
    if (key.size() > kImplicitKeyBytesMax) key.insert(0, "? ").append("\n").append(indent);
    append_part(key + ":", member);
  }
}

std::string toml_key(const std::string& name) {
  const auto is_bare = [](char c) { return is_alphanumeric(c) || c == '_' || c == '-'; };
  return !name.empty() && std::ranges::all_of(name, is_bare) ? name : double_quoted(name);
}

void append_inline_toml(std::string& out, const Value& value) {
  if (!has_parts(value)) {
    const bool whole_float = value.is(Value::Kind::kNumber) && value.unquoted && std::isfinite(value.number) &&
                             value.text.find_first_of(".eE") == std::string::npos;
    out.append(leaf_text(value)).append(whole_float ? ".0" : "");
    return;
  }
  out += value.is(Value::Kind::kList) ? '[' : '{';
  for (const Value& item : value.items) append_inline_toml(out.append(&item == value.items.data() ? "" : ", "), item);
  for (const Value::Member* member : in_order(value)) {
    out.append(out.ends_with('{') ? "" : ", ").append(toml_key(member->first)).append(" = ");
    append_inline_toml(out, member->second);
  }
  out += value.is(Value::Kind::kList) ? ']' : '}';
}

bool is_toml_table(const Value& value) { return value.is(Value::Kind::kMapping); }
bool has_toml_header(const Value::Member* member) {
  const Value& value = member->second;
  return is_toml_table(value) || (!value.items.empty() && std::ranges::all_of(value.items, is_toml_table));
}

// A header ends the values of a table, so a table that precedes one of them is written inline.
void append_toml_table(std::string& out, const Value& table, const std::string& path) {
  const auto members = in_order(table);
  const auto headers = std::find_if_not(members.rbegin(), members.rend(), has_toml_header).base();
  for (auto at = members.begin(); at != members.end(); ++at) {
    const auto& [name, member] = **at;
    if (at < headers) {
      append_inline_toml(out.append(toml_key(name)).append(" = "), member);
      out += '\n';
      continue;
    }
    const std::string inner = path + toml_key(name);
    if (is_toml_table(member)) append_toml_table(out.append("\n[" + inner + "]\n"), member, inner + '.');
    for (const Value& item : member.items) append_toml_table(out.append("\n[[" + inner + "]]\n"), item, inner + '.');
  }
}

}  // namespace

std::string write_json(const Value& document) {
  std::string out;
  append_json(out, document, "");
  return out + '\n';
}

std::string write_yaml(const Value& document) {
  std::string out = document.tag ? *document.tag + '\n' : "";
  if (!has_parts(document)) out += leaf_text(document) + '\n';
  append_yaml(out, document, "");
  return out;
}

std::string write_toml(const Value& document) {
  std::string out;
  append_toml_table(out, document, "");
  return out.empty() ? "# no settings\n" : out;  // the readers refuse a blank document
}

}  // namespace conclave::inline v1::internal::config
