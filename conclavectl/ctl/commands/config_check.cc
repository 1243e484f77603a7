// config check: validates directories as a publisher would, and merges them as a reloader would.
#include <algorithm>
#include <filesystem>

#include "ctl/cli/age_options.h"
#include "ctl/commands/config.h"
#include "ctl/commands/config_files.h"
#include "ctl/commands/config_layers.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

// Each path stands for a prefix, so a directory may lie within a lower one.
std::vector<conclave::ConfigLayer> read_directory_layers(const Arguments& arguments) {
  std::vector<std::string> paths;
  if (arguments.given("inherits")) paths = arguments.setting("inherits").values;
  paths.push_back(arguments.positional[0]);
  // A relative path does not show that it lies within "." or an absolute one.
  const bool absolute = std::ranges::any_of(paths, [](const std::filesystem::path& path) {
    const std::filesystem::path normal = (path / "").lexically_normal();
    return normal.is_absolute() || normal == "." || *normal.begin() == "..";
  });
  std::vector<conclave::ConfigLayer> layers;
  for (const std::string& path : paths) {
    ConfigArgument directory = read_config_argument(path);
    if (!directory.is_directory) throw Failure(Exit::kBadArguments, "\"" + path + "\" is not a directory");
    std::string prefix = (absolute ? std::filesystem::absolute(directory.path) : std::filesystem::path(directory.path))
                             .lexically_normal()
                             .string();
    if (!prefix.ends_with('/')) prefix += '/';
    if (std::ranges::count(layers, prefix, &conclave::ConfigLayer::prefix) != 0)
      throw Failure(Exit::kBadArguments, "--inherits: \"" + path + "\" would be a layer twice");
    layers.push_back({prefix});
    for (ConfigFile& file : directory.files) layers.back().values.emplace(file.name, std::move(file.bytes));
  }
  return layers;
}

}  // namespace

void run_config_check(Context& context, const Arguments& arguments) {
  std::optional<conclave::ReleaseSchema> schema;
  if (arguments.given("schema")) {
    schema = read_release_schema(arguments.text("schema"), arguments);
  } else if (arguments.given("document") || arguments.given("coerce")) {
    throw Failure(Exit::kBadArguments, "--document and --coerce need --schema");
  }
  std::vector<conclave::AgeIdentity> identities;
  if (arguments.given("identity")) identities = read_identities(arguments.text("identity"));
  const std::vector<conclave::ConfigLayer> layers = read_directory_layers(arguments);
  const conclave::EditCheck check = conclave::check_config(layers, schema, identities).or_throw();
  for (const conclave::ConfigProblem& warning : check.warnings) warn(to_string(warning));
  std::vector<std::string> problems(check.problems.size());
  std::ranges::transform(check.problems, problems.begin(), [](const auto& problem) { return to_string(problem); });
  if (!problems.empty()) throw Failure(Exit::kError, join(problems, "; "));
  print_merged_layers(context, arguments, layers, identities);
}

}  // namespace ctl
