#include "config/config_file.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <map>

#include "base/text.h"
#include "config/yaml_settings.h"

namespace config {

namespace {

// The first match applies.
struct KeyPrefix {
  std::string_view in_file;
  std::string_view in_flag;
};
constexpr KeyPrefix kKeyPrefixes[] = {
    {"client-transport-security.allowed-hostname", "client-cert-allowed-hostname"},
    {"client-transport-security.crl-file", "client-crl-file"},
    {"client-transport-security.", ""},
    {"peer-transport-security.allowed-", "peer-cert-allowed-"},
    {"peer-transport-security.", "peer-"},
    {"socket-options.", "socket-"},
    {"experimental-snapshot-catch-up-", "snapshot-catchup-"},
};

// Keys without a flag. They are accepted while they request nothing.
struct InertKey {
  std::string_view prefix;
  std::string_view advice;
  bool refused = true;  // otherwise a request causes only a warning
};
constexpr std::string_view kUseInitialCluster = "cluster discovery is not implemented; use initial-cluster";
constexpr InertKey kInertKeys[] = {
    {"client-transport-security.allowed-cn", "restrict clients with allowed-hostname, or with users and roles"},
    {"client-transport-security.skip-client-san-verification", "the addresses of clients are never verified",
     /*refused=*/false},
    {"discovery-config.token", kUseInitialCluster},
    {"discovery-config.endpoints", kUseInitialCluster},
    {"discovery-config.client.endpoints", kUseInitialCluster},
    {"discovery-config", kUseInitialCluster, /*refused=*/false},
};

constexpr std::string_view kBlockKeys[] = {"client-transport-security", "peer-transport-security", "socket-options"};
constexpr std::string_view kKeywordFlags[] = {"auto-compaction-mode",
                                              "discovery-fallback",
                                              "initial-cluster-state",
                                              "log-format",
                                              "log-level",
                                              "metrics",
                                              "proxy"};

template <class List>
bool is_listed(const List& list, std::string_view name) {
  return std::ranges::find(list, name) != std::end(list);
}

const Flag* flag_of_key(const std::string& key) {
  for (const auto& [in_file, in_flag] : kKeyPrefixes) {
    if (!key.starts_with(in_file)) continue;
    const Flag* flag = find_flag(std::string(in_flag) + key.substr(in_file.size()));
    // Otherwise any flag could be nested in this block.
    const bool misplaced = flag != nullptr && in_flag.empty() && flag->group != find_flag("cert-file")->group &&
                           !flag->name.starts_with("client-");
    return misplaced ? nullptr : flag;
  }
  return find_flag(key);
}

// etcd reads YAML 1.1.
std::string switch_text(const std::string& value) {
  std::string word = lower_case(value);
  if (word == "yes" || word == "y" || word == "on") return "true";
  if (word == "no" || word == "n" || word == "off") return "false";
  return parse_switch(word) ? word : value;
}

bool requests_nothing(const Setting& setting) {
  return setting.value.empty() || parse_switch(switch_text(setting.value)) == false;
}

// Translates the TLS keys of the sample files of etcd 3.3 and earlier. Other keys are returned unchanged.
std::string current_key(const std::string& key) {
  if (key == "client-transport-security.ca-file") return "client-transport-security.trusted-ca-file";
  if (key == "peer-transport-security.ca-file") return "peer-transport-security.trusted-ca-file";
  if (key == "peer-transport-security.peer-client-cert-auth") return "peer-transport-security.client-cert-auth";
  return key;
}

// Also 8_589_934_592, and 8.589934592e+09 as Helm writes it.
std::optional<int64_t> yaml_integer(std::string value) {
  std::erase(value, '_');
  if (const auto number = parse_number(value)) return number;
  constexpr double kExactMax = 1ULL << 53;
  double real = 0;
  const auto [end, error] = std::from_chars(value.data(), value.data() + value.size(), real);
  const bool has_exponent = value.find_first_of("eE") != std::string::npos;
  if (error != std::errc() || end != value.data() + value.size() || !has_exponent) return std::nullopt;
  if (std::abs(real) > kExactMax || real != std::trunc(real)) return std::nullopt;
  return static_cast<int64_t>(real);
}

// A folded YAML string has a space after each comma.
std::string without_spaces_at_commas(std::string_view list) {
  std::string out;
  for (const std::string& item : split_at(',', list)) out += "," + trimmed(item);
  return out.substr(1);
}

// The value as it would be written on the command line.
std::string flag_value(const Flag& flag, const std::string& source, const std::string& value, Draft& draft) {
  if (flag.kind == Flag::Kind::kSwitch) return switch_text(value);
  if (flag.kind == Flag::Kind::kText) {
    const bool is_list = flag.name.ends_with("-urls") || flag.name == "initial-cluster" ||
                         flag.name == "feature-gates" || flag.name == "log-outputs";
    if (is_list) return without_spaces_at_commas(value);
    return is_listed(kKeywordFlags, flag.name) ? lower_case(value) : value;
  }
  const auto number = yaml_integer(value);
  if (!number) return value;
  if (flag.kind == Flag::Kind::kNumber) return std::to_string(*number);
  if (*number > 0 && std::chrono::nanoseconds(*number) < std::chrono::milliseconds(1)) {
    draft.warnings.push_back(source + ": " + value + " means nanoseconds; add a unit, as in " + value + "s");
  }
  return std::to_string(*number) + "ns";
}

Status check_key_without_flag(const std::string& place, const Setting& setting, Draft& draft) {
  const std::string& key = setting.key;
  if (is_listed(kBlockKeys, key)) {
    if (setting.value.empty()) return {};
    return refuse(place + key + " must be a block of indented \"key: value\" lines");
  }
  for (const auto& [prefix, advice, refused] : kInertKeys) {
    if (key != prefix && !key.starts_with(std::string(prefix) + ".")) continue;
    if (requests_nothing(setting)) return {};
    if (refused) return refuse(place + quoted_key(key) + " is not supported: " + std::string(advice));
    draft.warnings.push_back(place + quoted_key(key) + " has no effect: " + std::string(advice));
    return {};
  }
  return refuse(place + "unknown key " + quoted_key(key) + "; the keys are the flag names in --help");
}

}  // namespace

Status apply_config_file(const std::string& path, Draft& draft) {
  TRY_ASSIGN(const std::vector<Setting> settings, read_yaml_settings(path));
  if (settings.empty()) draft.warnings.push_back(path + " has no settings; all defaults apply");
  std::map<const Flag*, Setting> applied;
  for (const Setting& setting : settings) {
    const std::string place = path + ":" + std::to_string(setting.line) + ": ";
    const std::string key = current_key(setting.key);
    if (key != setting.key) {
      if (requests_nothing(setting)) continue;
      draft.warnings.push_back((place + setting.key)
                                   .append(" is applied as ")
                                   .append(key)
                                   .append(", although current etcd versions ignore it; rename or remove it"));
    }
    const Flag* flag = flag_of_key(key);
    if (flag == nullptr) {
      TRY(check_key_without_flag(place, setting, draft));
      continue;
    }
    if (setting.value.empty()) continue;
    const std::string source = place + setting.key;
    if (flag->name == "config-file") return refuse(source + ": a configuration file cannot include another");
    const std::string value = flag_value(*flag, source, setting.value, draft);
    const Setting& first = applied.try_emplace(flag, Setting{setting.key, value, setting.line}).first->second;
    if (first.value != value) {
      return refuse(source + " conflicts with " + first.key + " in line " + std::to_string(first.line));
    }
    TRY(apply_flag(*flag, source, value, draft));
  }
  // etcd requires the pair only on the command line.
  if (draft.listen_client_urls_given && !draft.advertise_client_urls_given) {
    draft.warnings.push_back(path + " sets listen-client-urls but not advertise-client-urls; the member advertises " +
                             std::string(find_flag("advertise-client-urls")->initial));
    draft.advertise_client_urls_given = true;
  }
  return {};
}

}  // namespace config
