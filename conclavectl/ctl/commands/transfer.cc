// export and import.
#include <sys/stat.h>

#include <algorithm>
#include <memory>

#include "conclave/lease.h"
#include "conclave/range_pager.h"
#include "ctl/backup/job_record.h"
#include "ctl/cli/context.h"
#include "ctl/output/atomic_file.h"
#include "ctl/output/earlier_file.h"
#include "ctl/output/failure.h"
#include "ctl/output/progress.h"
#include "ctl/output/text.h"
#include "ctl/transfer/export_format.h"
#include "ctl/transfer/importer.h"
#include "ctl/transfer/page_size.h"

namespace ctl {
namespace {

conclave::RangeResult next_export_page(conclave::RangePager& pager, PageSize& size) {
  auto page = size.read_page([&pager](std::int64_t limit) { return pager.next({.limit = limit}); });
  if (!page && page.error().code == conclave::Code::kOutOfRange) {
    throw Failure(Exit::kError, "cannot read revision " + std::to_string(number(pager.revision())) + ": " +
                                    page.error().message + "; export a newer revision, or keep more history");
  }
  return std::move(page).or_throw();
}

std::chrono::seconds remaining_ttl(const conclave::Client& client, conclave::LeaseId lease) {
  auto info = conclave::lease_time_to_live(client, lease);
  if (!info && info.error().code == conclave::Code::kNotFound) return {};
  return std::max(std::move(info).or_throw().remaining, std::chrono::seconds(1));
}

std::optional<std::uint64_t> regular_file_size(std::FILE* stream) {
  struct stat file {};
  if (::fstat(::fileno(stream), &file) != 0 || !S_ISREG(file.st_mode)) return std::nullopt;
  return file.st_size;
}

bool names_a_file(const Arguments& arguments) {
  return !arguments.positional.empty() && arguments.positional[0] != "-";
}

// A wrong prefix, or a cluster that has lost its data, must not destroy the last good export.
void keep_better_export(const AtomicFile& file, std::uint64_t keys, conclave::Revision store_revision) {
  const conclave::Revision previous = export_revision(file.previous_start(64));
  if (keep_if_store_lost_writes(file, number(previous), number(store_revision))) return;
  if (keys == 0 && file.previous_is_larger()) file.keep_previous("the export has no keys");
}

void run_export(Context& context, const Arguments& arguments) {
  const conclave::RangeOptions range{.key = arguments.text("prefix"),
                                     .prefix = true,
                                     .revision = conclave::Revision{arguments.integer("rev")},
                                     .call = {.stop = context.stop()}};
  conclave::RangePager pager(context.client(), range);
  PageSize size;
  const auto file = names_a_file(arguments) ? std::make_unique<AtomicFile>(arguments.positional[0]) : nullptr;
  const auto emit = [&](const std::string& line) { file ? file->write(line) : print(line); };
  conclave::RangeResult page = next_export_page(pager, size);
  const conclave::Revision store_revision = Context::header().revision;
  emit(export_header_line(page.revision, range.key));
  const auto total = static_cast<std::uint64_t>(page.count);
  std::uint64_t keys = 0;
  std::map<conclave::LeaseId, std::chrono::seconds> ttls = {{conclave::LeaseId{}, {}}};
  const bool shows_progress = file || regular_file_size(stdout);  // the reader of a pipe may write to the terminal
  Progress progress("Exporting", "keys");
  while (true) {
    for (conclave::KeyValue& kv : page.kvs) {
      if (backup::is_job_record(kv)) continue;  // valid only in this cluster
      ++keys;
      const auto [ttl, is_new] = ttls.try_emplace(kv.lease);
      if (is_new) ttl->second = remaining_ttl(context.client(), kv.lease);
      emit(export_key_line({.kv = std::move(kv), .ttl = ttl->second}));
    }
    if (shows_progress) progress.update(keys, total);
    if (pager.done()) break;
    page = next_export_page(pager, size);
  }
  emit(export_end_line(keys));
  progress.clear();
  if (file) keep_better_export(*file, keys, store_revision);
  file ? file->commit() : flush_output();
  print_diagnostic("Exported " + std::to_string(keys) + " keys at revision " + std::to_string(number(page.revision)));
}

// Validates a regular file before anything is written, and returns its number of keys. A pipe can be read only once.
std::uint64_t validate_import(std::FILE* input, const std::string& name) {
  const auto size = regular_file_size(input);
  if (!size) return 0;
  const long start = std::ftell(input);
  std::uint64_t keys = 0;
  Progress progress("Checking");
  for (ExportReader reader(input, name); reader.next(); ++keys) {
    if (keys % 64 == 0) progress.update(std::ftell(input), *size);
  }
  if (std::fseek(input, start, SEEK_SET) != 0) throw io_failure("cannot read " + name);
  return keys;
}

std::string import_summary(const Importer::Counts& counts) {
  std::string text = "Imported " + std::to_string(counts.written) + " keys";
  if (counts.unchanged != 0) text += "; already present: " + std::to_string(counts.unchanged);
  if (counts.expired != 0) text += "; expired: " + std::to_string(counts.expired);
  if (counts.too_large != 0) text += "; too large: " + std::to_string(counts.too_large);
  return text;
}

struct CloseImportFile {
  void operator()(std::FILE* file) const { std::fclose(file); }
};

void run_import(Context& context, const Arguments& arguments) {
  const std::string name = names_a_file(arguments) ? arguments.positional[0] : "the standard input";
  const std::unique_ptr<std::FILE, CloseImportFile> file(names_a_file(arguments) ? std::fopen(name.c_str(), "re")
                                                                                 : nullptr);
  if (names_a_file(arguments) && !file) throw io_failure("cannot open " + name);
  std::FILE* input = file ? file.get() : stdin;
  const std::uint64_t total = validate_import(input, name);
  // A read from a pipe cannot be stopped, so there a signal keeps its default effect.
  const std::stop_token stop = total != 0 ? context.stop() : std::stop_token();
  Importer importer(context.client(), arguments.flag("overwrite"));
  const Importer::Counts& counts = importer.counts();
  try {
    ExportReader reader(input, name);
    Progress progress("Importing", "keys");
    for (std::uint64_t keys = 1; auto key = reader.next(); ++keys) {
      importer.add(std::move(*key));
      progress.update(keys, total);
      if (stop.stop_requested()) throw Failure(Exit::kInterrupted, "interrupted");
    }
    importer.finish();
  } catch (const std::exception&) {
    print_diagnostic(import_summary(counts) + " before the error. The import can be repeated.");
    throw;
  }
  print_line(import_summary(counts));
  flush_output();
  std::vector<std::string> problems;
  if (counts.conflicts != 0) {
    problems.push_back("keys that exist with another value were left alone: " + std::to_string(counts.conflicts) +
                       ", starting with \"" + counts.first_conflict + "\"; pass --overwrite to replace them");
  }
  if (counts.too_large != 0) problems.push_back(too_large_message(counts));
  if (!problems.empty()) throw Failure(Exit::kError, join(problems, "; "));
}

std::vector<Command> transfer_commands() {
  return {{.name = "export",
           .usage = "[FILE]",
           .max_arguments = 1,
           .summary = "Write the keys of one revision as JSON lines",
           .details = "Without FILE, or with \"-\", writes to standard output.",
           .example = "conclavectl export --prefix config/ config.jsonl\n"
                      "conclavectl --endpoints old:2379 export | conclavectl --endpoints new:2379 import",
           .options = {{.name = "prefix", .value = "PREFIX", .help = "Export only the keys that start with PREFIX"},
                       {.name = "rev", .value = "REVISION", .help = "Export this revision instead of the current one"}},
           .output = Output::kFixed,
           .run = run_export},
          {.name = "import",
           .usage = "[FILE]",
           .max_arguments = 1,
           .summary = "Store the keys of an export",
           .details = "Without FILE, or with \"-\", reads standard input. Keys get new revisions. A key with a lease "
                      "gets a new lease with the time that remained at the export.",
           .example = "conclavectl import config.jsonl",
           .options = {{.name = "overwrite", .help = "Replace keys that exist with another value"}},
           .output = Output::kFixed,
           .run = run_import}};
}

const Registrar transfer_registrar(transfer_commands);

}  // namespace
}  // namespace ctl
