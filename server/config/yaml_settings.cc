#include "config/yaml_settings.h"

// The umbrella header of libfyaml 0.9.6 does not compile as C++.
#if __has_include(<libfyaml/libfyaml-core.h>)
#include <libfyaml/libfyaml-core.h>
#else
#include <libfyaml.h>
#endif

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
  // Both strings must outlive the parser.
  SettingsParser(const std::string& path, const std::string& text) : path_(path) {
    fy_diag_cfg logging{};
    fy_diag_cfg_default(&logging);
    logging.fp = nullptr;
    logging.output_fn = [](fy_diag*, void*, const char*, size_t) {};
    logging.level = FYET_ERROR;
    diagnostics_.reset(fy_diag_create(&logging));
    if (!diagnostics_) return;
    fy_diag_set_collect_errors(diagnostics_.get(), true);
    fy_parse_cfg options{};
    // etcd's sample file closes a list at the start of a line, which strict YAML forbids.
    options.flags = static_cast<fy_parse_cfg_flags>(FYPCF_QUIET | FYPCF_DEFAULT_VERSION_1_2 | FYPCF_JSON_NONE |
                                                    FYPCF_SLOPPY_FLOW_INDENTATION);
    options.diag = diagnostics_.get();
    parser_.reset(fy_parser_create(&options));
    if (parser_ && fy_parser_set_string(parser_.get(), text.data(), text.size()) != 0) parser_.reset();
  }

  Result<std::vector<Setting>> run() {
    if (!parser_) return refuse(path_ + ": cannot create a YAML parser: out of memory");
    std::vector<Setting> settings;
    while (true) {
      TRY_ASSIGN(const Event event, next());
      if (event.type == FYET_STREAM_END) return settings;
      if (event.type == FYET_SCALAR && event.text.empty()) continue;  // an empty document
      if (event.type != FYET_MAPPING_START) return error("expected \"key: value\" lines, with a space after the colon");
      if (!settings.empty()) return error("the file has more than one YAML document");
      TRY_ASSIGN(settings, read_node(event, 0));
    }
  }

 private:
  struct Event {
    fy_event_type type = FYET_NONE;
    std::string anchor;  // that the node defines or the alias refers to
    std::string text;
  };
  // The keys are relative to the node. A scalar or a list is one setting with an empty key.
  using Node = std::vector<Setting>;

  static std::string text_of(fy_token* token) {
    size_t size = 0;
    const char* text = token != nullptr ? fy_token_get_text(token, &size) : nullptr;
    return text != nullptr ? std::string(text, size) : std::string();
  }
  static bool is_value(const Node& node) { return node.size() == 1 && node[0].key.empty(); }

  tl::unexpected<Error> error(const std::string& cause) const {
    return refuse(path_ + ":" + std::to_string(line_) + ": " + cause);
  }

  tl::unexpected<Error> syntax_error() {
    void* iterator = nullptr;
    const fy_diag_error* found = fy_diag_errors_iterate(diagnostics_.get(), &iterator);
    if (found == nullptr) return error("invalid YAML");
    line_ = found->line;
    return error(std::string("invalid YAML: ") + found->msg);
  }

  Result<Event> next() {
    const auto release = [this](fy_event* event) { fy_parser_event_free(parser_.get(), event); };
    while (true) {
      const std::unique_ptr<fy_event, decltype(release)> raw(fy_parser_parse(parser_.get()), release);
      if (!raw || fy_parser_get_stream_error(parser_.get())) return syntax_error();
      if (raw->type == FYET_STREAM_START || raw->type == FYET_DOCUMENT_START || raw->type == FYET_DOCUMENT_END)
        continue;
      if (const fy_mark* mark = fy_event_start_mark(raw.get())) line_ = mark->line + 1;
      Event event;
      event.type = raw->type;
      event.anchor = text_of(raw->type == FYET_ALIAS ? raw->alias.anchor : fy_event_get_anchor_token(raw.get()));
      if (raw->type != FYET_SCALAR) return event;
      event.text = trimmed(text_of(raw->scalar.value));
      const bool is_null = event.text == "~" || lower_case(event.text) == "null";
      if (is_null && fy_token_scalar_style(raw->scalar.value) == FYSS_PLAIN) event.text.clear();
      return event;
    }
  }

  Status count_copy(const Node& node) {
    for (const Setting& setting : node) expanded_ += sizeof(Setting) + setting.key.size() + setting.value.size();
    if (expanded_ > kExpandedBytesMax) return error("the file expands to more than 4 MiB");
    return {};
  }

  Result<Node> read_node(const Event& first, int depth) {
    if (depth > kNestingMax) return error("the settings are nested too deeply");
    if (first.type == FYET_ALIAS) {
      const auto found = anchors_.find(first.anchor);
      if (found == anchors_.end()) return error("undefined alias; put a value that begins with * in quotes");
      TRY(count_copy(found->second));
      return found->second;
    }
    Node node = {{"", first.text, line_}};
    if (first.type == FYET_SEQUENCE_START) {
      TRY_ASSIGN(node[0].value, read_list(depth));
    } else if (first.type == FYET_MAPPING_START) {
      TRY_ASSIGN(node, read_mapping(depth));
    }
    if (!first.anchor.empty()) anchors_[first.anchor] = node;
    return node;
  }

  Result<std::string> read_list(int depth) {
    std::string joined;
    while (true) {
      TRY_ASSIGN(const Event event, next());
      if (event.type == FYET_SEQUENCE_END) return joined;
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
      if (name.type == FYET_MAPPING_END) break;
      if (name.type != FYET_SCALAR || name.text.empty()) return error("expected a key");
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
  std::unique_ptr<fy_diag, void (*)(fy_diag*)> diagnostics_{nullptr, fy_diag_destroy};
  std::unique_ptr<fy_parser, void (*)(fy_parser*)> parser_{nullptr, fy_parser_destroy};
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
