// The subcommands of `config schema`.
#include "ctl/cli/input.h"
#include "ctl/commands/config.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"

namespace ctl {

void run_config_schema_set(Context& context, const Arguments& arguments) {
  const conclave::ReleaseSchema schema{.document = arguments.text("document"),
                                       .text = read_file(arguments.positional[1], conclave::kReleaseBytesMax),
                                       .coerce = arguments.flag("coerce")};
  const conclave::ConfigReleases releases = open_releases(context, arguments);
  const auto before = releases.schema().or_throw();
  releases.set_schema(schema, {.force = arguments.flag("force")}).or_throw();
  if (before && before->document != schema.document)
    warn("a prefix has one schema, so this replaces the one for " +
         (before->document.empty() ? "all keys" : before->document));
  print_line("OK");
}

void run_config_schema_remove(Context& context, const Arguments& arguments) {
  const conclave::ConfigReleases releases = open_releases(context, arguments);
  if (!releases.remove_schema().or_throw()) throw Failure(Exit::kError, releases.prefix() + " has no schema");
  print_line("OK");
}

}  // namespace ctl
