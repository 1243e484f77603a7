#include "config/parse.h"

#include <algorithm>
#include <thread>

#include "config/flag.h"
#include "config/flag_table.h"
#include "config/processors.h"
#include "config/version.h"

namespace config {

namespace {

constexpr std::string_view kPrefixes[] = {"ETCD_", "CONCLAVE_"};  // the later one wins

// Variables with our prefix that are the SDK's, the tests' or an application's, not the server's.
constexpr std::string_view kNotTheServers[] = {"CONCLAVE_BACKUP_LOCATION",
                                               "CONCLAVE_BACKUP_IDENTITY_FILE",
                                               "CONCLAVE_BACKUP_RECIPIENT",
                                               "CONCLAVE_BACKUP_S3_ADDRESSING",
                                               "CONCLAVE_ENDPOINTS",
                                               "CONCLAVE_USER",
                                               "CONCLAVE_PASSWORD_FILE",
                                               "CONCLAVE_CA_FILE",
                                               "CONCLAVE_KEY_PREFIX",
                                               "CONCLAVE_BIN",
                                               "CONCLAVE_CONFORMANCE",
                                               "CONCLAVE_FOLLOW_MEMBERS",
                                               "CONCLAVE_SDK_QUIET",
                                               "CONCLAVE_SDK_CERT_FILE",
                                               "CONCLAVE_SDK_KEY_FILE",
                                               "CONCLAVE_DEBUG",
                                               "CONCLAVE_PROXY"};

struct Given {
  const Flag* flag = nullptr;
  std::string source;  // "--name" or "ETCD_NAME"
  std::string value;
};

// The last one of a flag wins, whatever its source.
void remember(std::vector<Given>& all, Given given) {
  std::erase_if(all, [&](const Given& earlier) { return earlier.flag == given.flag; });
  all.push_back(std::move(given));
}

// "ETCD_DATA_DIR" -> "data-dir".
std::string flag_name(std::string_view variable, std::string_view prefix) {
  std::string name(variable.substr(prefix.size()));
  for (char& c : name) c = c == '_' ? '-' : (c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c);
  return name;
}

// The values are not quoted, because some are secret.
void warn_of_override(const std::vector<Given>& all, const Given& given, std::vector<std::string>& warnings) {
  const auto earlier = std::ranges::find(all, given.flag, &Given::flag);
  if (earlier == all.end() || earlier->value == given.value) return;
  std::string warning = given.source + " overrides " + earlier->source + ", which has a different value";
  if (given.source == "CONCLAVE_CERT_FILE" || given.source == "CONCLAVE_KEY_FILE")
    warning += "; for SDK programs, set CONCLAVE_SDK_CERT_FILE and CONCLAVE_SDK_KEY_FILE instead";
  warnings.push_back(std::move(warning));
}

void read_environment(const char* const* environ, std::vector<Given>& all, std::vector<std::string>& warnings) {
  for (const std::string_view prefix : kPrefixes) {
    for (const char* const* entry = environ; entry != nullptr && *entry != nullptr; ++entry) {
      const std::string_view text = *entry;
      const std::string_view variable = text.substr(0, text.find('='));
      if (!variable.starts_with(prefix)) continue;
      if (std::find(std::begin(kNotTheServers), std::end(kNotTheServers), variable) != std::end(kNotTheServers))
        continue;
      const std::string_view value = text.substr(std::min(text.size(), variable.size() + 1));
      const bool upper = std::none_of(variable.begin(), variable.end(), [](char c) { return c >= 'a' && c <= 'z'; });
      const Flag* flag = upper ? find_flag(flag_name(variable, prefix)) : nullptr;
      if (flag == nullptr) {
        warnings.push_back("unrecognized environment variable " + std::string(variable));
      } else if (!value.empty()) {
        Given given{flag, std::string(variable), std::string(value)};
        warn_of_override(all, given, warnings);
        remember(all, std::move(given));
      }
    }
  }
}

// As in etcd, a configuration file replaces all other settings. Images define variables for the data directory and the
// URLs, so a variable that protects nothing may be ignored.
Status prefer_config_file(std::vector<Given>& all, std::vector<std::string>& warnings) {
  const auto found = std::ranges::find(all, find_flag("config-file"), &Given::flag);
  if (found == all.end() || found->value.empty()) return {};
  const Given file = *found;
  const std::vector<Flag> protections = security_flags();
  for (const Given& given : all) {
    if (given.flag == file.flag) continue;
    const std::string problem =
        given.source + " has no effect beside " + file.source + "; move the setting into " + file.value;
    if (given.source.starts_with("--") || std::ranges::contains(protections, given.flag->name, &Flag::name)) {
      return refuse(problem);
    }
    warnings.push_back(problem);
  }
  all = {file};
  return {};
}

struct Arguments {
  std::vector<Given> given;
  bool help = false;
  bool version = false;
};

Result<Arguments> read_arguments(int argc, const char* const* argv) {
  Arguments arguments;
  for (int i = 1; i < argc; ++i) {
    const std::string_view argument = argv[i];
    const size_t dashes = argument.starts_with("--") ? 2 : argument.starts_with('-') ? 1 : 0;
    std::string_view name = argument.substr(dashes);
    if (dashes == 0 || name.empty()) {
      return fail(Code::kInvalidArgument, "\"" + std::string(argument) + "\" is not a valid flag (see --help)");
    }
    std::optional<std::string> value;
    if (const size_t equals = name.find('='); equals != std::string_view::npos) {
      value = name.substr(equals + 1);
      name = name.substr(0, equals);
    }
    const std::string source = "--" + std::string(name);
    const bool asks_help = name == "help" || name == "h";
    if (asks_help || name == "version") {
      const auto on = parse_switch(value.value_or("true"));
      if (!on) return fail(Code::kInvalidArgument, source + ": illegal value \"" + *value + "\"; legal: true or false");
      (asks_help ? arguments.help : arguments.version) = *on;
      continue;
    }
    const Flag* flag = find_flag(name);
    if (flag == nullptr) {
      return fail(Code::kInvalidArgument, "flag provided but not defined: " + source + " (see --help)");
    }
    if (!value && flag->kind == Flag::Kind::kSwitch) value = "true";
    if (!value) {
      if (i + 1 == argc) return fail(Code::kInvalidArgument, "flag needs an argument: " + source);
      value = argv[++i];
    }
    remember(arguments.given, {flag, source, std::move(*value)});
  }
  return arguments;
}

std::string version_text() {
  std::string out;
  out.append("etcd Version: ").append(kEtcdVersion).append("\n");
  out.append("Conclave Version: ").append(kProgramVersion).append("\n");
  return out;
}

}  // namespace

Result<Parsed> parse(int argc, const char* const* argv, const char* const* environ) {
  TRY_ASSIGN(Arguments arguments, read_arguments(argc, argv));
  Parsed parsed;
  if (arguments.help || arguments.version) {
    parsed.print = arguments.help ? help_text() : version_text();
    return parsed;
  }
  Draft draft;
  const unsigned processors = limit_to_cpu_quota(std::thread::hardware_concurrency());
  draft.options.io_threads = std::clamp(processors / 2, 1U, 64U);
  std::vector<Given> all;
  read_environment(environ, all, draft.warnings);
  for (Given& given : arguments.given) remember(all, std::move(given));
  TRY(prefer_config_file(all, draft.warnings));
  for (const Given& given : all) TRY(apply_flag(*given.flag, given.source, given.value, draft));
  TRY(check(draft));
  parsed.options = std::move(draft.options);
  parsed.warnings = std::move(draft.warnings);
  return parsed;
}

}  // namespace config
