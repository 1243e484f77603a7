// Declares `config` and its subcommands.
#include "ctl/commands/config.h"

#include "ctl/commands/config_sync.h"
#include "ctl/output/failure.h"

namespace ctl {

conclave::ConfigReleases open_releases(Context& context, const Arguments& arguments, std::size_t position) {
  auto releases = conclave::ConfigReleases::open(context.client(), arguments.positional[position]);
  if (!releases) throw Failure(Exit::kBadArguments, releases.error().message);
  return std::move(*releases);
}

// The server does not say which key it refused, and users rarely expect the second range.
void explain_config_denial(const conclave::Error& error, const conclave::ConfigReleases& releases) {
  if (error.code != conclave::Code::kPermissionDenied) return;
  if (error.message.contains("cannot read the layer")) return;  // it names other keys
  throw Failure(Exit::kError, describe(error) + "; this command needs permission on the keys that begin with " +
                                  releases.prefix() + " and with /config-releases/v1/" + releases.prefix() + "#");
}

namespace {

template <void (*Run)(Context&, const Arguments&)>
void explain_denial(Context& context, const Arguments& arguments) {
  try {
    Run(context, arguments);
  } catch (const conclave::Exception& error) {
    explain_config_denial(error.error(), open_releases(context, arguments));
    throw;
  }
}

std::vector<Option> with_wait_options(std::vector<Option> options) {
  options.push_back({.name = "wait", .help = "Wait until all instances apply the release; abort it if one rejects it"});
  options.push_back({.name = "wait-timeout", .value = "DURATION", .help = "Time limit of --wait", .fallback = "30s"});
  return options;
}

std::vector<Option> with_release_options(std::vector<Option> options) {
  options.insert(
      options.end(),
      {{.name = "message", .letter = 'm', .value = "TEXT", .help = "Why the release is made"},
       {.name = "author", .value = "NAME", .help = "The author, if not --user or the local user"},
       {.name = "dry-run", .help = "Run the checks and print the differences, but write nothing"},
       {.name = "based-on", .value = "RELEASE", .help = "Fail unless this release is live, without drift; 0 for none"},
       {.name = "force", .help = "Also change keys that belong, or may belong, to a nested prefix"},
       {.name = "canary", .value = "PERCENT", .help = "Release only to this share of the instances, until promote"},
       {.name = "canary-label",
        .value = "KEY=VALUE",
        .help = "Release only to the instances with this label, until promote; repeatable"}});
  return with_wait_options(std::move(options));
}

Command config_schema_command() {
  return {
      .name = "schema",
      .summary = "Manage the JSON Schema that releases must satisfy",
      .subcommands = {
          {.name = "set",
           .usage = "PREFIX FILE",
           .min_arguments = 2,
           .max_arguments = 2,
           .summary = "Store the schema of a prefix",
           .details = "Without --document, the schema describes the keys below PREFIX as one object. With --inherits, "
                      "it describes the merge of a release and the live keys of those layers, which publishers must "
                      "then be allowed to read.",
           .example = "conclavectl config schema set config/orders/ schema.json --document app.yaml",
           .options = {{.name = "document", .value = "NAME", .help = "The document that the schema describes"},
                       {.name = "inherits", .value = "PREFIX", .help = "A lower layer; repeatable, and later ones win"},
                       {.name = "coerce", .help = "Convert values to the types of the schema, as C++ reloaders do"},
                       {.name = "force", .help = "Store it even if the live keys or the canary violate it"}},
           .output = Output::kFixed,
           .run = explain_denial<run_config_schema_set>},
          {.name = "get",
           .usage = "PREFIX",
           .min_arguments = 1,
           .max_arguments = 1,
           .summary = "Print the schema of a prefix",
           .example = "conclavectl config schema get config/orders/",
           .run = explain_denial<run_config_schema_get>},
          {.name = "remove",
           .usage = "PREFIX",
           .min_arguments = 1,
           .max_arguments = 1,
           .summary = "Remove the schema of a prefix",
           .example = "conclavectl config schema remove config/orders/",
           .output = Output::kFixed,
           .run = explain_denial<run_config_schema_remove>}}};
}

std::vector<Command> config_commands() {
  Command config{
      .name = "config", .summary = "Publish, inspect and roll back releases of a configuration", .has_fields = false};
  config.subcommands = {
      {.name = "publish",
       .usage = "PREFIX [[NAME=]PATH...]",
       .min_arguments = 1,
       .max_arguments = kAnyNumber,
       .summary = "Validate changes and publish them as a new release",
       .details = "A file becomes the key PREFIX + NAME, by default its name without the directory. A directory is "
                  "published as a tree, with names relative to it. Other keys keep their values. Changed keys whose "
                  "names end in .json, .yaml, .yml, .toml, .properties or .env must be well-formed. A release has at "
                  "most 100 keys and 512 KiB.\n"
                  "With --encrypt-to, each given key is checked as NAME, encrypted and stored as NAME.age.\n"
                  "With --wait, a release that an instance rejects is aborted, so the previous values are live again. "
                  "A canary is also aborted if an instance stops reporting.",
       .example = "conclavectl config publish config/orders/ app.yaml -m 'Raise the pool size' --wait\n"
                  "conclavectl config publish config/nginx/ conf --replace\n"
                  "conclavectl config publish config/nginx/ sites/a.conf=conf/sites/a.conf\n"
                  "conclavectl config publish config/orders/ app.yaml=secrets.yaml --encrypt-to recipients.txt\n"
                  "conclavectl config publish config/orders/ --set workers=16 --canary 10 --wait",
       .options = with_release_options(
           {{.name = "set", .value = "KEY=VALUE", .help = "Set the key PREFIX + KEY; repeatable"},
            {.name = "remove", .value = "KEY", .help = "Remove the key PREFIX + KEY; repeatable"},
            {.name = "replace", .help = "Remove all keys that are not given; with --encrypt-to, only encrypted ones"},
            {.name = "encrypt-to",
             .value = "RECIPIENT",
             .help = "Encrypt the given keys to this age public key, or to those in this file; repeatable"},
            {.name = "no-validate", .help = "Skip the syntax check, for templates; a schema still applies"}}),
       .run = explain_denial<run_config_publish>},
      {.name = "check",
       .usage = "DIR [NAME]",
       .min_arguments = 1,
       .max_arguments = 2,
       .summary = "Validate a directory without a cluster, and print what a service would get",
       .details = "Each directory is checked as by publish, and the layers are merged as by a reloader. The command "
                  "prints each effective value and its layer, but not those of encrypted files. With NAME, it prints "
                  "that merged file, which with --identity includes its secrets.",
       .example = "conclavectl config check orders --inherits common --schema schema.json --document app.yaml\n"
                  "conclavectl config check orders app.yaml --inherits common --identity key.txt",
       .options = {{.name = "inherits", .value = "DIR", .help = "A lower layer; repeatable, and later ones win"},
                   {.name = "schema", .value = "FILE", .help = "A JSON Schema for the merged values"},
                   {.name = "document", .value = "NAME", .help = "The document that the schema describes"},
                   {.name = "coerce", .help = "Convert values to the types of the schema, as C++ reloaders do"},
                   {.name = "identity", .value = "FILE", .help = "Decrypt NAME.age with these age identities"}},
       .run = run_config_check},
      {.name = "rollback",
       .usage = "PREFIX NUMBER",
       .min_arguments = 2,
       .max_arguments = 2,
       .summary = "Publish the content of an earlier release as a new one",
       .example = "conclavectl config rollback config/orders/ 6 --wait",
       .options = with_release_options({}),
       .run = explain_denial<run_config_rollback>},
      {.name = "promote",
       .usage = "PREFIX [NUMBER]",
       .min_arguments = 1,
       .max_arguments = 2,
       .summary = "Make the canary the live release",
       .details = "With NUMBER, the command fails unless that release is the canary.",
       .example = "conclavectl config promote config/orders/ --wait",
       .options = with_wait_options({{.name = "force", .help = "Overwrite direct writes made during the canary"}}),
       .run = explain_denial<run_config_promote>},
      {.name = "abort",
       .usage = "PREFIX [NUMBER]",
       .min_arguments = 1,
       .max_arguments = 2,
       .summary = "End the canary and return its instances to the live keys",
       .details = "With NUMBER, the command fails unless that release is the canary.",
       .example = "conclavectl config abort config/orders/ -m 'Latency rose'",
       .options = {{.name = "message", .letter = 'm', .value = "TEXT", .help = "The reason, for the history"}},
       .run = explain_denial<run_config_abort>},
      {.name = "status",
       .usage = "PREFIX",
       .min_arguments = 1,
       .max_arguments = 1,
       .summary = "Show the live release, the canary, drift and adoption",
       .example = "conclavectl config status config/orders/",
       .options = {{.name = "all", .help = "List every instance, not only the first 20 that need attention"}},
       .run = explain_denial<run_config_status>},
      {.name = "get",
       .usage = "PREFIX [NAME]",
       .min_arguments = 1,
       .max_arguments = 2,
       .summary = "Print the live keys or the content of a release",
       .details = "With NAME, the command prints exactly that key's value. With --inherits, it prints each "
                  "effective value and its layer, or with NAME the merged document.",
       .example = "conclavectl config get config/orders/ app.yaml --release 6 > app.yaml\n"
                  "conclavectl config get config/orders/ --inherits config/common/",
       .options = {{.name = "inherits", .value = "PREFIX", .help = "A lower layer; repeatable, and later ones win"},
                   {.name = "release", .value = "NUMBER", .help = "Read this release, or \"canary\""},
                   {.name = "overwritten-by",
                    .value = "NUMBER",
                    .help = "Read the directly written values that this release replaced"}},
       .run = explain_denial<run_config_get>},
      {.name = "history",
       .usage = "PREFIX",
       .min_arguments = 1,
       .max_arguments = 1,
       .summary = "List the retained releases, newest first",
       .example = "conclavectl config history config/orders/ -w table",
       .output = Output::kJsonAndTable,
       .run = explain_denial<run_config_history>},
      {.name = "diff",
       .usage = "PREFIX [FROM [TO] | OTHER_PREFIX]",
       .min_arguments = 1,
       .max_arguments = 3,
       .summary = "Print the differences between two releases or two prefixes",
       .details = "FROM and TO are release numbers, \"canary\", or \"live\" for the live keys. TO defaults to the live "
                  "keys and FROM to the live release, so without both the command prints the drift. With "
                  "OTHER_PREFIX, it compares the live keys of the two prefixes.",
       .example = "conclavectl config diff config/orders/ 6 7\nconclavectl config diff config/orders/ live canary\n"
                  "conclavectl config diff staging/orders/ production/orders/",
       .options = {{.name = "exit-code", .help = "Exit with 1 if there are differences"}},
       .run = explain_denial<run_config_diff>},
      {.name = "list",
       .summary = "List the prefixes with release data that you may read",
       .example = "conclavectl config list -w table",
       .output = Output::kJsonAndTable,
       .run = run_config_list},
      {.name = "retention",
       .usage = "PREFIX COUNT",
       .min_arguments = 2,
       .max_arguments = 2,
       .summary = "Set how many releases are retained, and delete older ones",
       .details = "COUNT is 1 to 1000; the default is 50. The live release, the one that was live before it and the "
                  "canary are always retained.",
       .example = "conclavectl config retention config/orders/ 200",
       .output = Output::kFixed,
       .run = explain_denial<run_config_retention>},
      config_schema_command(),
      config_sync_command()};
  return {config};
}

const Registrar config_registrar(config_commands);

}  // namespace
}  // namespace ctl
