// The subcommands of `config schema`.
#include "ctl/cli/input.h"
#include "ctl/commands/config.h"
#include "ctl/output/failure.h"
#include "ctl/output/json.h"
#include "ctl/output/text.h"

namespace ctl {

conclave::ReleaseSchema read_release_schema(const std::string& path, const Arguments& arguments) {
  return {.document = arguments.text("document"),
          .text = read_file(path, conclave::kReleaseBytesMax),
          .coerce = arguments.flag("coerce")};
}

void run_config_schema_set(Context& context, const Arguments& arguments) {
  conclave::ReleaseSchema schema = read_release_schema(arguments.positional[1], arguments);
  if (arguments.given("inherits")) schema.inherits = arguments.setting("inherits").values;
  const conclave::ConfigReleases releases = open_releases(context, arguments);
  const auto before = releases.schema().or_throw();
  releases.set_schema(schema, {.force = arguments.flag("force")}).or_throw();
  if (before && before->document != schema.document)
    warn("a prefix has one schema, so this replaces the one for " +
         (before->document.empty() ? "all keys" : before->document));
  print_line("OK");
}

void run_config_schema_get(Context& context, const Arguments& arguments) {
  const conclave::ConfigReleases releases = open_releases(context, arguments);
  const auto schema = releases.schema().or_throw();
  if (!schema) throw Failure(Exit::kError, releases.prefix() + " has no schema");
  context.json() ? print_json({{"document", schema->document},
                               {"text", schema->text},
                               {"coerce", schema->coerce},
                               {"inherits", schema->inherits}})
                 : print(schema->text);
}

void run_config_schema_remove(Context& context, const Arguments& arguments) {
  const conclave::ConfigReleases releases = open_releases(context, arguments);
  if (!releases.remove_schema().or_throw()) throw Failure(Exit::kError, releases.prefix() + " has no schema");
  print_line("OK");
}

}  // namespace ctl
