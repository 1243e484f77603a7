// usage: shows which prefixes take the space, as a command and as a finding of doctor.
#include "ctl/commands/usage.h"

#include "ctl/cli/words.h"
#include "ctl/commands/config_output.h"
#include "ctl/output/failure.h"
#include "ctl/output/progress.h"
#include "ctl/output/text.h"
#include "ctl/usage/scan.h"

namespace ctl {
namespace {

constexpr double kUsageScanShare = 0.8;  // of the quota
constexpr std::size_t kPrefixesPerFinding = 3;
constexpr std::chrono::hours kUsageTimeLimitMax{24};

std::string usage_label(const UsageRow& row) { return quote(row.prefix) + (row.merged ? "*" : ""); }

// etcd's free pages also fill its quota, but no prefix is responsible for them.
bool fills_quota(const MemberSurvey& found) {
  if (!found.status) return false;
  auto quota = static_cast<double>(found.status->quota_bytes);
  if (quota == 0 && found.metrics) quota = found.metrics->value("etcd_server_quota_backend_bytes").value_or(0);
  const bool alarm = join(found.status->errors, " ").find("alarm:NOSPACE") != std::string::npos;
  return quota > 0 &&
         static_cast<double>(found.status->database_bytes_in_use) > (alarm ? 0.5 : kUsageScanShare) * quota;
}

// Also sorts the rows by that size.
std::string largest_prefixes(UsageReport& report, const std::function<std::int64_t(const UsageRow&)>& size) {
  std::ranges::stable_sort(report.rows, std::greater(), size);
  std::vector<std::string> largest;
  for (const UsageRow& row : report.rows) {
    if (size(row) == 0 || largest.size() == kPrefixesPerFinding) break;
    largest.push_back(usage_label(row) + " " + human_bytes(size(row)));
  }
  return human_bytes(size(report.total)) + (largest.empty() ? "" : " (" + join(largest, ", ") + ")");
}

// The rows must be sorted by their live bytes.
std::string usage_advice(const UsageReport& report, const std::string& key_prefix) {
  if (report.total.history_bytes() > report.total.live.bytes) {
    return "If an application keeps changing these keys, stop it. If they were deleted by mistake, see conclavectl "
           "undelete first: a compaction is final. To discard all history, run: conclavectl compaction " +
           std::to_string(number(report.revision));
  }
  if (!report.has_history) {  // it may be the cause, so no prefix is proposed for deletion
    return "Delete unneeded keys, if any. Then run conclavectl compaction with the revision from conclavectl endpoint "
           "status -w json.";
  }
  if (!report.incomplete.empty() || report.rows.empty()) return "For complete figures, run: conclavectl usage";
  const UsageRow& row = report.rows.front();
  // A merged row or a whole key, taken as a prefix, would also select the keys of other rows. Without the same
  // --key-prefix, a command would select other keys.
  const bool is_usable = key_prefix.empty() && !row.merged && row.prefix.ends_with('/') && row.prefix.size() > 1 &&
                         escape(row.prefix) == row.prefix;
  const std::string word = is_usable ? shell_word(row.prefix) : "PREFIX";
  return "List the largest keys with: conclavectl usage -- " + word +
         " ; if none of them is needed, stop their writer and run: conclavectl del --prefix --batch-size 10000 -- " +
         word + " ; then run conclavectl compaction with the revision from conclavectl endpoint status -w json.";
}

void print_usage_table(const Context& context, const UsageReport& report, std::size_t rows_max) {
  Table table{.header = {"prefix", "keys", "live", "old versions", "history"}, .align_left = true};
  const auto add = [&table](const std::string& label, const UsageRow& row) {
    table.rows.push_back({label, std::to_string(row.live.count), human_bytes(row.live.bytes),
                          std::to_string(row.history_versions()), human_bytes(row.history_bytes())});
    table.rows.back().resize(table.header.size());
  };
  if (!report.has_history) table.header.resize(3);
  UsageRow others;
  for (const UsageRow& row : report.rows) table.rows.size() < rows_max ? add(usage_label(row), row) : others.add(row);
  if (report.rows.size() > rows_max) add(std::to_string(report.rows.size() - rows_max) + " more", others);
  add("total", report.total);
  context.show_with_header(table);
}

void run_usage(Context& context, const Arguments& arguments) {
  if (arguments.integer("depth") < 1) throw Failure(Exit::kBadArguments, "--depth must be at least 1");
  const std::chrono::milliseconds time_limit = arguments.duration("time-limit");
  if (time_limit.count() <= 0 || time_limit > kUsageTimeLimitMax)
    throw Failure(Exit::kBadArguments, "--time-limit must be from 1ms to 24h");
  const std::size_t rows_max = arguments.integer("limit") == 0 ? kAnyNumber : arguments.integer("limit");
  Progress progress("Reading", "versions");
  const UsageOptions options{.connection = context.options(),
                             .prefix = arguments.positional.empty() ? "" : arguments.positional[0],
                             .depth = arguments.integer("depth"),
                             .history = !arguments.flag("live-only"),
                             .time_limit = time_limit,
                             .stop = context.stop(),
                             .on_progress = [&progress](std::uint64_t read) { progress.update(read, 0); }};
  UsageReport report;
  try {
    report = scan_usage(context.client(), options);
  } catch (const conclave::Exception& failed) {
    if (failed.error().code != conclave::Code::kPermissionDenied) throw;
    throw Failure(Exit::kError, describe(failed.error()) + "; pass a PREFIX whose keys you may all read");
  }
  progress.clear();
  context.json() ? print_json(usage_json(report, rows_max)) : print_usage_table(context, report, rows_max);
  flush_output();
  if (options.history && !report.has_history)
    warn("the history was not read, because /metrics does not identify the server as Conclave");
  if (report.incomplete.empty()) return;
  throw Failure(Exit::kError, "the figures are lower bounds: " + report.incomplete +
                                  "; pass a longer PREFIX, --live-only or a higher --time-limit");
}

std::vector<Command> usage_commands() {
  return {
      {.name = "usage",
       .usage = "[PREFIX]",
       .max_arguments = 1,
       .summary = "Sum keys and bytes by prefix, for live data and history",
       .details = "Reads every key, value and old version below PREFIX, and lists the largest prefixes first. "
                  "History is the overwritten and deleted values that a compaction would discard. A row with * "
                  "merges small prefixes. The exit code is 1 if the scan is incomplete.",
       .example = "conclavectl usage\nconclavectl usage app/ --depth 2 -w json",
       .options =
           {{.name = "depth", .value = "COUNT", .help = "Group by this many segments between slashes", .fallback = "1"},
            {.name = "limit", .value = "COUNT", .help = "Show this many rows; 0 is all", .fallback = "20"},
            {.name = "live-only", .help = "Do not read the history"},
            {.name = "time-limit", .value = "DURATION", .help = "End the scan after this time", .fallback = "10m"}},
       .output = Output::kJsonAndTable,
       .has_fields = false,
       .run = run_usage}};
}

const Registrar usage_registrar(usage_commands);

}  // namespace

std::optional<Finding> check_usage(Context& context, const Survey& survey) {
  if (survey.error || std::ranges::none_of(survey.members, fills_quota)) return std::nullopt;
  try {
    UsageReport report = scan_usage(context.client(), {.connection = context.options()});
    const std::string history = largest_prefixes(report, &UsageRow::history_bytes);
    const std::string live = largest_prefixes(report, [](const UsageRow& row) { return row.live.bytes; });
    std::string message = "live data: " + live + "; history: " + (report.has_history ? history : "not read");
    if (!context.options().key_prefix.empty()) message += "; only the keys below --key-prefix were read";
    if (!report.incomplete.empty()) message += "; these figures are partial: " + report.incomplete;
    return Finding{Severity::kWarning, message, usage_advice(report, context.options().key_prefix)};
  } catch (const conclave::Exception& failed) {
    return Finding{Severity::kUnknown, "the largest prefixes could not be determined: " + describe(failed.error()),
                   "Run conclavectl usage as a user who may read all keys, or with a prefix that you may read."};
  }
}

}  // namespace ctl
