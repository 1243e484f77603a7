#include "config/yaml_settings.h"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <map>
#include <memory>
#include <set>

#include "base/json_string.h"
#include "base/text.h"
#include "base/utf8.h"
#include "config/flag.h"
#include "sdk/yaml/src/libyaml.h"

namespace config {

namespace {

constexpr size_t kFileBytesMax = 256 << 10;
constexpr size_t kExpandedBytesMax = 4 << 20;  // of all copies that aliases and anchors make
constexpr int kNestingMax = 4;

Result<std::string> read_text(const std::string& path) {
  const auto close = [](FILE* file) { std::fclose(file); };
  const std::unique_ptr<FILE, decltype(close)> file(std::fopen(path.c_str(), "re"), close);
  std::string text(kFileBytesMax + 1, '\0');
  if (file) text.resize(std::fread(text.data(), 1, text.size(), file.get()));
  if (!file || std::ferror(file.get()) != 0) {
    return refuse(path + ": cannot read the configuration file: " + std::strerror(errno));
  }
  if (text.size() > kFileBytesMax) return refuse(path + ": the configuration file is larger than 256 KiB");
  if (text.starts_with("\xef\xbb\xbf")) text.erase(0, 3);
  if (!is_utf8(text) || text.find('\0') != std::string::npos) {
    return refuse(path + ": the configuration file is not UTF-8 text; save it as UTF-8");
  }
  return text;
}

class SettingsParser {
 public:
  // `path` must outlive the parser.
  SettingsParser(const std::string& path, const std::string& text) : path_(path), parser_(text) {}

  Result<std::vector<Setting>> run() {
    std::vector<Setting> settings;
    while (true) {
      TRY_ASSIGN(const Event event, next());
      if (event.type == YAML_STREAM_END_EVENT) return settings;
      if (event.type == YAML_SCALAR_EVENT && event.text.empty()) continue;  // an empty document
      if (event.type != YAML_MAPPING_START_EVENT)
        return error("expected \"key: value\" lines, with a space after the colon");
      if (!settings.empty()) return error("the file has more than one YAML document");
      TRY_ASSIGN(settings, read_node(event, 0));
    }
  }

 private:
  struct Event {
    yaml_event_type_t type = YAML_NO_EVENT;
    std::string anchor;  // that the node defines or the alias refers to
    std::string text;
  };
  // The keys are relative to the node. A scalar or a list is one setting with an empty key.
  using Node = std::vector<Setting>;

  static bool is_value(const Node& node) { return node.size() == 1 && node[0].key.empty(); }

  tl::unexpected<Error> error(const std::string& cause) const {
    return refuse(path_ + ":" + std::to_string(line_) + ": " + cause);
  }

  Result<Event> next() {
    const bool parsed = parser_.next();
    line_ = static_cast<int>(parser_.line());
    if (!parsed) return error("invalid YAML: " + parser_.problem());
    Event event{parser_.type(), std::string(parser_.anchor()), std::string(trimmed(parser_.text()))};
    if (parser_.plain() && (event.text == "~" || lower_case(event.text) == "null")) event.text.clear();
    return event;
  }

  Status count_copy(const Node& node) {
    for (const Setting& setting : node) expanded_ += sizeof(Setting) + setting.key.size() + setting.value.size();
    if (expanded_ > kExpandedBytesMax) return error("the file expands to more than 4 MiB");
    return {};
  }

  Result<Node> read_node(const Event& first, int depth) {
    if (depth > kNestingMax) return error("the settings are nested too deeply");
    if (first.type == YAML_ALIAS_EVENT) {
      const auto found = anchors_.find(first.anchor);
      if (found == anchors_.end()) return error("undefined alias; put a value that begins with * in quotes");
      TRY(count_copy(found->second));
      return found->second;
    }
    Node node = {{"", first.text, line_}};
    if (first.type == YAML_SEQUENCE_START_EVENT) {
      TRY_ASSIGN(node[0].value, read_list(depth));
    } else if (first.type == YAML_MAPPING_START_EVENT) {
      TRY_ASSIGN(node, read_mapping(depth));
    }
    if (!first.anchor.empty()) anchors_[first.anchor] = node;
    return node;
  }

  Result<std::string> read_list(int depth) {
    std::string joined;
    while (true) {
      TRY_ASSIGN(const Event event, next());
      if (event.type == YAML_SEQUENCE_END_EVENT) return joined;
      TRY_ASSIGN(const Node item, read_node(event, depth + 1));
      if (!is_value(item) || item[0].value.empty()) return error("a list item must be a value that is not empty");
      joined += (joined.empty() ? "" : ",") + item[0].value;
    }
  }

  Result<Node> read_mapping(int depth) {
    Node node;
    Node merged;
    std::set<std::string> keys;
    while (true) {
      TRY_ASSIGN(const Event name, next());
      if (name.type == YAML_MAPPING_END_EVENT) break;
      if (name.type != YAML_SCALAR_EVENT || name.text.empty()) return error("expected a key");
      const std::string key = lower_case(name.text);
      const int line = line_;
      if (!keys.insert(key).second) return error("duplicate key " + quoted_key(key));
      TRY_ASSIGN(const Event first, next());
      TRY_ASSIGN(Node value, read_node(first, depth + 1));
      if (key == "<<" && !is_value(value)) {
        merged = std::move(value);
        continue;
      }
      for (const Setting& inner : value) {
        const bool is_leaf = inner.key.empty();
        node.push_back({is_leaf ? key : key + "." + inner.key, inner.value, is_leaf ? line : inner.line});
        TRY(count_copy({node.back()}));
      }
    }
    for (Setting& setting : merged) {
      if (!keys.contains(setting.key.substr(0, setting.key.find('.')))) node.push_back(std::move(setting));
    }
    return node;
  }

  const std::string& path_;
  conclave::internal::Libyaml parser_;
  std::map<std::string, Node> anchors_;
  size_t expanded_ = 0;
  int line_ = 1;
};

}  // namespace

std::string quoted_key(std::string_view key) {
  constexpr size_t kShownMax = 100;
  std::string text;
  append_json_string(text, key.substr(0, kShownMax), JsonStyle::kLog);
  return text;
}

Result<std::vector<Setting>> read_yaml_settings(const std::string& path) {
  TRY_ASSIGN(const std::string text, read_text(path));
  auto settings = SettingsParser(path, text).run();
  if (!settings && text.find("\xc2\xa0") != std::string::npos) {
    settings.error().message += "; the file contains a no-break space (U+00A0)";
  }
  return settings;
}

}  // namespace config
