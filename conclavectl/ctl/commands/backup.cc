// backup run, list and fetch.
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <tuple>

#include "ctl/backup/directory_store.h"
#include "ctl/backup/fetch.h"
#include "ctl/backup/job.h"
#include "ctl/backup/origin.h"
#include "ctl/backup/s3_store.h"
#include "ctl/cli/age_options.h"
#include "ctl/output/failure.h"
#include "ctl/output/json.h"
#include "ctl/output/text.h"

namespace ctl::backup {
namespace {

// Zero if the option is not set.
std::chrono::seconds period(const Arguments& arguments, const std::string& name) {
  const std::chrono::milliseconds value = arguments.duration(name);
  if (arguments.given(name) && value < std::chrono::seconds(1))
    throw Failure(Exit::kBadArguments, arguments.setting(name).origin + " must be at least 1s");
  return std::chrono::ceil<std::chrono::seconds>(value);
}

bool is_bucket(const std::string& location) { return lower_case(location).starts_with("s3://"); }

S3Headers encryption_headers(const Arguments& arguments) {
  if (!arguments.given("s3-sse") && !arguments.given("s3-sse-kms-key")) return {};
  if (!is_bucket(std::string(trim(arguments.text("location")))))
    throw Failure(Exit::kBadArguments,
                  "--s3-sse and --s3-sse-kms-key need an s3:// location; for a directory, use --recipient");
  const std::string mode = arguments.given("s3-sse") ? arguments.text("s3-sse") : "aws:kms";
  S3Headers headers = {{"x-amz-server-side-encryption", mode}};
  if (!arguments.given("s3-sse-kms-key")) return headers;
  if (mode == "AES256") throw Failure(Exit::kBadArguments, "--s3-sse-kms-key needs --s3-sse aws:kms or aws:kms:dsse");
  const std::string key(trim(arguments.text("s3-sse-kms-key")));
  if (key.empty() || std::ranges::any_of(key, [](char letter) { return letter <= ' '; }))
    throw Failure(Exit::kBadArguments, "--s3-sse-kms-key: expected the ID, alias or ARN of one key");
  headers["x-amz-server-side-encryption-aws-kms-key-id"] = key;
  return headers;
}

std::unique_ptr<Store> open_store(const Arguments& arguments, const std::stop_token& stop,
                                  const S3Headers& encryption = {}) {
  const auto text = [&](const char* name) { return std::string(trim(arguments.text(name))); };
  const std::string location = text("location");
  if (location.empty()) throw Failure(Exit::kBadArguments, "set --location to s3://BUCKET/PREFIX or a directory");
  if (is_bucket(location)) {
    S3Options options{.address = S3Address(location, text("s3-endpoint"), text("s3-region"), text("s3-addressing")),
                      .encryption = encryption,
                      .ca_file = text("s3-cacert"),
                      .stall_timeout = period(arguments, "stall-timeout"),
                      .stop = stop};
    return open_bucket(std::move(options),
                       CredentialSource(text("s3-credentials"), text("sts-endpoint"), text("s3-region")));
  }
  // A mistyped URL must not become a local directory.
  if (const std::size_t colon = location.find(':'); colon < location.find('/'))
    throw Failure(Exit::kBadFeature,
                  "--location: \"" + location.substr(0, colon + 1) +
                      "\" is not supported in this form; expected s3://BUCKET/PREFIX or a directory");
  if (location.starts_with('~') ||
      (arguments.given("s3-endpoint") && !location.starts_with('/') && !location.starts_with('.')))
    throw Failure(Exit::kBadArguments, "--location: \"" + location + "\" is ambiguous; begin it with s3://, / or ./");
  return open_directory(location);
}

Json backup_json(const StoredBackup& backup) {
  const Name& name = backup.name;
  return {{"name", name.text()},       {"cluster", name.cluster}, {"time", format_utc(name.time)},
          {"revision", name.revision}, {"size", backup.bytes},    {"encrypted", name.encrypted},
          {"origin", backup.origin}};
}

JobOptions read_job_options(const Arguments& arguments) {
  JobOptions options{
      .name = lower_case(trim(arguments.text("job"))),
      .origin_label = arguments.given("origin") ? lower_case(trim(arguments.text("origin"))) : host_label(),
      .plaintext_intended = arguments.flag("plaintext"),
      .expected_interval = period(arguments, arguments.given("expect-every") ? "expect-every" : "interval"),
      .keep = arguments.integer("keep"),
      .keep_for = period(arguments, "keep-for")};
  if (options.name.empty() || options.name.size() > 63 ||
      options.name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_.") != std::string::npos)
    throw Failure(Exit::kBadArguments, "--job: expected 1 to 63 letters, digits, hyphens, underscores or dots");
  if (!is_origin_label(options.origin_label))
    throw Failure(Exit::kBadArguments, "--origin: expected 1 to 104 letters, digits, hyphens, underscores or dots");
  const std::string& origin = arguments.setting("recipient").origin;
  for (const std::string& key : arguments.list("recipient")) options.recipients.push_back(parse_recipient(key, origin));
  if (arguments.given("recipient") && options.recipients.empty())
    throw Failure(Exit::kBadArguments, origin + " is empty; leave it out for an unencrypted backup");
  if (options.plaintext_intended && !options.recipients.empty())
    throw Failure(Exit::kBadArguments,
                  arguments.setting("plaintext").origin + " and " + origin + " cannot be combined");
  if (options.recipients.empty() && !options.plaintext_intended && std::getenv("CONCLAVE_BACKUP_RECIPIENT") != nullptr)
    warn("CONCLAVE_BACKUP_RECIPIENT is empty, so backups are not encrypted");
  return options;
}

// A misspelled variable could silently turn encryption or retention off.
void warn_of_unknown_variables() {
  std::vector<std::string> known;
  const Command* group = command_tree().find("backup");
  for (const Command& command : group->subcommands) {
    for (const Option& option : options_of({group, &command}))
      known.insert(known.end(), option.variables.begin(), option.variables.end());
  }
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string name(*entry, std::strcspn(*entry, "="));
    if (name.starts_with("CONCLAVE_BACKUP_") && std::ranges::count(known, name) == 0)
      warn(name + " is ignored; \"conclavectl backup run --help\" lists the variables");
  }
}

void run_job(Context& context, const Arguments& arguments) {
  warn_of_unknown_variables();
  JobOptions options = read_job_options(arguments);
  options.report = [&](const char* action, const StoredBackup& backup) {
    if (context.json()) {
      print_json({{action, backup_json(backup)}});
    } else {
      const std::string location(trim(arguments.text("location")));
      print_line(std::string("Backup ") + action + ": " + backup.name.text() + " (" + human_bytes(backup.bytes) +
                 ") in " + escape(is_bucket(location) ? location : std::filesystem::absolute(location).string()));
    }
    flush_output();
  };
  context.client();  // validates the options
  const auto store = open_store(arguments, context.stop(), encryption_headers(arguments));
  Job job(context, *store, std::move(options));
  arguments.given("interval") ? job.run_every(period(arguments, "interval")) : job.run_once();
}

void run_list(Context& context, const Arguments& arguments) {
  std::vector<StoredBackup> backups = open_store(arguments, {})->list("");
  std::ranges::sort(backups, {}, [](const StoredBackup& backup) {
    return std::tie(backup.name.time, backup.name.revision, backup.name.id);
  });
  Json list = Json::array();
  Table table{.header = {"name", "time", "revision", "size"}, .align_left = true};
  const bool has_origins = std::ranges::any_of(backups, [](const auto& backup) { return !backup.origin.empty(); });
  if (has_origins) table.header.emplace_back("origin");
  for (const StoredBackup& backup : backups) {
    const Name& name = backup.name;
    list.push_back(backup_json(backup));
    table.rows.push_back(
        {name.text(), format_utc(name.time), std::to_string(name.revision), human_bytes(backup.bytes)});
    if (has_origins) table.rows.back().push_back(backup.origin.empty() ? "unknown" : backup.origin);
  }
  if (backups.empty()) {
    const std::string location(trim(arguments.text("location")));
    if (!is_bucket(location) && ::access((location + "/").c_str(), F_OK) != 0)
      throw io_failure("cannot list " + location);
    warn("there are no backups in " + location + "; give the job's exact location, without a cluster ID");
  }
  context.json() ? print_json(list) : context.show_with_header(table);
}

void run_fetch(Context&, const Arguments& arguments) {
  const std::string name(trim(arguments.positional[0]));
  const std::string& path = arguments.positional[1];
  if (name.empty() || name.starts_with('/') || is_bucket(name) || ("/" + name).find("/../") != std::string::npos)
    throw Failure(Exit::kBadArguments,
                  "NAME must be relative to the location, as \"conclavectl backup list\" prints it");
  if (path == "-")
    throw Failure(Exit::kBadFeature,
                  "standard output is not supported, because a backup is verified before it is written; name a file");
  std::vector<conclave::AgeIdentity> identities;
  if (arguments.given("identity") && name.ends_with(kEncryptedSuffix))
    identities = read_identities(arguments.text("identity"));
  const conclave::ShutdownSignal shutdown;  // Context::stop() would read the cluster's credentials
  const auto store = open_store(arguments, shutdown.token());
  try {
    fetch(*store, name, identities, path, shutdown.token());
  } catch (const Failure& failure) {
    throw Failure(failure.code(), "cannot fetch " + name + ": " + failure.what());
  }
  print_line("Backup verified and saved at " + escape(path));
}

std::vector<Option> location_options() {
  return {{.name = "location",
           .value = "URL",
           .help = "s3://BUCKET/PREFIX, or a directory",
           .variables = {"CONCLAVE_BACKUP_LOCATION"}},
          {.name = "s3-endpoint",
           .value = "URL",
           .help = "The S3 server, if it is not AWS",
           .variables = {"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"}},
          {.name = "s3-region",
           .value = "NAME",
           .help = "The bucket's region",
           .fallback = "us-east-1",
           .variables = {"AWS_REGION", "AWS_DEFAULT_REGION"}},
          {.name = "s3-addressing",
           .value = "STYLE",
           .help = "Whether the bucket is named in the path or in the host name",
           .fallback = "auto",
           .choices = {"auto", "path", "virtual"},
           .variables = {"CONCLAVE_BACKUP_S3_ADDRESSING"}},
          {.name = "s3-cacert",
           .value = "FILE",
           .help = "Verify the S3 server with this CA bundle",
           .variables = {"AWS_CA_BUNDLE"}},
          {.name = "s3-credentials",
           .value = "FILE",
           .help = "An AWS credentials file to use instead of AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"},
          {.name = "sts-endpoint",
           .value = "URL",
           .help = "The STS server for AWS_WEB_IDENTITY_TOKEN_FILE, if it is not that of the AWS region",
           .variables = {"AWS_ENDPOINT_URL_STS", "AWS_ENDPOINT_URL"}},
          {.name = "stall-timeout",
           .value = "DURATION",
           .help = "Retry an S3 request that transfers nothing for this long",
           .fallback = "30s",
           .variables = {"CONCLAVE_BACKUP_STALL_TIMEOUT"}}};
}

std::vector<Option> job_options() {
  return {
      {.name = "interval",
       .value = "DURATION",
       .help = "Keep running, and save a backup this often",
       .variables = {"CONCLAVE_BACKUP_EVERY"}},
      {.name = "expect-every",
       .value = "DURATION",
       .help = "The period of an external schedule, for doctor and the alert; initially 24h",
       .variables = {"CONCLAVE_BACKUP_EXPECT_EVERY"}},
      {.name = "keep", .value = "N", .help = "Keep the newest N backups", .variables = {"CONCLAVE_BACKUP_KEEP_LAST"}},
      {.name = "keep-for",
       .value = "DURATION",
       .help = "Keep the backups of this period, such as 30d; m means minutes",
       .variables = {"CONCLAVE_BACKUP_KEEP_FOR"}},
      {.name = "recipient",
       .value = "KEY",
       .help = "Encrypt to this public key of age-keygen; repeatable",
       .variables = {"CONCLAVE_BACKUP_RECIPIENT"}},
      {.name = "plaintext",
       .help = "Save unencrypted backups even after encrypted ones",
       .variables = {"CONCLAVE_BACKUP_PLAINTEXT"}},
      {.name = "s3-sse",
       .value = "MODE",
       .help = "Request server-side encryption",
       .choices = {"AES256", "aws:kms", "aws:kms:dsse"},
       .variables = {"CONCLAVE_BACKUP_S3_SSE"}},
      {.name = "s3-sse-kms-key",
       .value = "KEY",
       .help = "The KMS key for server-side encryption; implies --s3-sse aws:kms",
       .variables = {"CONCLAVE_BACKUP_S3_SSE_KMS_KEY"}},
      {.name = "origin",
       .value = "LABEL",
       .help = "Names this installation in the list of backups; by default, the host name",
       .variables = {"CONCLAVE_BACKUP_ORIGIN"}},
      {.name = "job",
       .value = "NAME",
       .help = "Distinguishes schedules that have their own retention and alert",
       .fallback = "default",
       .variables = {"CONCLAVE_BACKUP_JOB"}}};
}

std::vector<Command> backup_commands() {
  return {
      {.name = "backup",
       .summary = "Keep backups in object storage or a directory",
       .options = location_options(),
       .has_fields = false,
       .subcommands = {
           {.name = "run",
            .summary = "Save a verified backup from a healthy member",
            .details = "After a success, it deletes the job's backups that neither --keep nor --keep-for retains. "
                       "Either option alone deletes; with neither, nothing is deleted. Earlier backups also stay after "
                       "a restore, a lost or rolled-back data directory, or the deletion of over 90% of the keys "
                       "without a lease. Smaller deletions and overwritten values are not noticed.",
            .example = "conclavectl backup run --location s3://backups/conclave --keep 14\n"
                       "conclavectl backup run --location /mnt/backups --interval 24h --keep-for 30d",
            .options = job_options(),
            .run = run_job},
           {.name = "list",
            .summary = "List the backups in a location, oldest first",
            .details = "It needs no running cluster.",
            .example = "conclavectl backup list --location s3://backups/conclave",
            .output = Output::kJsonAndTable,
            .run = run_list},
           {.name = "fetch",
            .usage = "NAME FILE",
            .min_arguments = 2,
            .max_arguments = 2,
            .summary = "Download, decrypt and verify a backup",
            .details = "FILE must not exist. Pass it to \"conclave snapshot restore\". It needs no running cluster.",
            .example = "conclavectl backup fetch --location s3://backups/conclave NAME backup.snap",
            .options = {{.name = "identity",
                         .value = "FILE",
                         .help = "The private key file of age-keygen",
                         .variables = {"CONCLAVE_BACKUP_IDENTITY_FILE"}}},
            .output = Output::kFixed,
            .run = run_fetch}}}};
}

const Registrar backup_registrar(backup_commands);

}  // namespace
}  // namespace ctl::backup
