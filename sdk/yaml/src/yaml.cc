#include "conclave/yaml.h"

#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <charconv>
#include <cstdio>
#include <exception>
#include <map>
#include <vector>

namespace conclave {
inline namespace v1 {

namespace {

constexpr std::size_t kDepthMax = 100;  // yaml-cpp's parser calls itself for each

tl::unexpected<Error> bad(std::string why) { return fail(Code::kInvalidArgument, std::move(why)); }

std::string place(const YAML::Mark& mark) {
  return mark.is_null()
             ? ""
             : "line " + std::to_string(mark.line + 1) + ", column " + std::to_string(mark.column + 1) + ": ";
}

// One value of a list as Fields takes it apart again.
std::string quoted(const std::string& value) {
  constexpr const char* kBlank = " \t\r\n";
  const bool plain = !value.empty() && value.find(',') == value.npos && value.front() != '"' &&
                     value.find_first_of(kBlank) != 0 && value.find_last_of(kBlank) != value.size() - 1;
  if (plain) return value;
  std::string out(1, '"');
  for (const char c : value) out.append(c == '"' ? 2 : 1, c);
  return out + '"';
}

// The half of a pair of escapes ("\ud83d\ude00") that `text` begins with; 0: it does not.
unsigned surrogate(std::string_view text, unsigned first) {
  unsigned code = 0;
  if (text.size() < 6 || !text.starts_with("\\u")) return 0;
  const auto [end, error] = std::from_chars(text.data() + 2, text.data() + 6, code, 16);
  return error == std::errc{} && end == text.data() + 6 && (code & 0xFC00U) == first ? code : 0;
}

// JSON writes a character above U+FFFF as such a pair, YAML as one escape of eight digits. Only in documents that are
// JSON: elsewhere a backslash may stand for itself.
std::string with_long_escapes(std::string_view text) {
  const std::size_t first = text.find_first_not_of(" \t\r\n");
  if (first == text.npos || text[first] != '{') return std::string(text);
  std::string out;
  while (true) {
    const std::size_t plain = std::min(text.find('\\'), text.size());
    out += text.substr(0, plain);
    text.remove_prefix(plain);
    if (text.empty()) return out;
    const unsigned high = surrogate(text, 0xD800);
    const unsigned low = high != 0 ? surrogate(text.substr(6), 0xDC00) : 0;
    if (low != 0) {
      char escape[11];
      std::snprintf(escape, sizeof escape, "\\U%08x", 0x10000 + ((high & 0x3FFU) << 10) + (low & 0x3FFU));
      out += escape;
      text.remove_prefix(12);
    } else {  // with what it escapes, which may be a backslash
      out += text.substr(0, 2);
      text.remove_prefix(std::min<std::size_t>(2, text.size()));
    }
  }
}

class Flattener {
 public:
  explicit Flattener(const YamlLimits& limits) : limits_(limits) {}

  Status add(const std::string& name, const YAML::Node& node, std::size_t depth) {
    if (depth > limits_.depth_max)
      return bad(place(node.Mark()) + "nested deeper than " + std::to_string(limits_.depth_max));
    if (++count_ > limits_.values_max) return bad("more than " + std::to_string(limits_.values_max) + " values");
    if (node.IsMap()) return add_map(name, node, depth);
    if (node.IsSequence()) return add_list(name, node, depth);
    if (!node.IsScalar()) return {};  // null
    return store(name, node.Scalar(), node);
  }
  std::map<std::string, std::string, std::less<>> take() { return std::move(values_); }

 private:
  Status add_map(const std::string& name, const YAML::Node& node, std::size_t depth) {
    for (const auto& member : node) {
      if (!member.first.IsScalar()) return bad(place(member.first.Mark()) + "a mapping key is not a scalar");
      if (member.first.Scalar() == "<<" && member.second.IsMap())
        return bad(place(member.first.Mark()) + "merge keys (<<) are not supported");
      const std::string inner = name.empty() ? member.first.Scalar() : name + "." + member.first.Scalar();
      if (auto added = add(inner, member.second, depth + 1); !added) return added;
    }
    return {};
  }

  Status add_list(const std::string& name, const YAML::Node& node, std::size_t depth) {
    const bool plain = std::all_of(node.begin(), node.end(), [](const YAML::Node& part) { return part.IsScalar(); });
    if (plain) {
      count_ += node.size();
      std::string parts;
      for (const auto& part : node) parts += (parts.empty() ? "" : ", ") + quoted(part.Scalar());
      return store(name, std::move(parts), node);
    }
    for (std::size_t i = 0; i < node.size(); ++i)
      if (auto added = add(name + "." + std::to_string(i), node[i], depth + 1); !added) return added;
    return {};
  }

  Status store(const std::string& name, std::string value, const YAML::Node& node) {
    if (!values_.emplace(name, std::move(value)).second) return bad(place(node.Mark()) + name + ": given twice");
    return {};
  }

  const YamlLimits limits_;
  std::size_t count_ = 0;
  std::map<std::string, std::string, std::less<>> values_;
};

Result<ConfigSet> read(std::string_view text, Revision revision, const YamlLimits& limits) {
  const std::vector<YAML::Node> documents = YAML::LoadAll(with_long_escapes(text));
  if (documents.size() > 1) return bad(std::to_string(documents.size()) + " documents; expected one");
  Flattener flattener(limits);
  if (!documents.empty() && !documents.front().IsNull()) {
    if (!documents.front().IsMap()) return bad("expected a mapping, not a scalar or a list");
    if (auto added = flattener.add("", documents.front(), 1); !added) return fail(std::move(added.error()));
  }
  return ConfigSet(flattener.take(), revision);
}

}  // namespace

Result<ConfigSet> read_yaml(std::string_view text, Revision revision, const YamlLimits& limits) {
  if (limits.depth_max > kDepthMax) return bad("YamlLimits: depth_max: at most " + std::to_string(kDepthMax));
  if (text.size() > limits.bytes_max) return bad("larger than " + std::to_string(limits.bytes_max) + " bytes");
  try {
    return read(text, revision, limits);
  } catch (const YAML::Exception& e) {
    return bad(place(e.mark) + e.msg);
  } catch (const std::exception& e) {
    return bad(e.what());
  }
}

}  // namespace v1
}  // namespace conclave
