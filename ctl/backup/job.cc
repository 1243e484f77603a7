#include "ctl/backup/job.h"

#include <algorithm>

#include "ctl/backup/save.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"
#include "ctl/process/waiting.h"

namespace ctl::backup {
namespace {

constexpr std::chrono::seconds kJobRetryMin{2};
constexpr std::chrono::seconds kJobRetryMax{900};

// Runs a step whose failure must not prevent the backup, and returns its error message, if any.
std::string error_of(const std::function<void()>& step) {
  try {
    step();
    return {};
  } catch (const std::exception& error) {
    return error.what();
  }
}

conclave::Client open_record_client(Context& context, const Sources& sources) {
  conclave::ClientOptions options = context.options();
  options.endpoints = sources.endpoints;
  options.key_prefix.clear();
  return conclave::Client::open(std::move(options)).or_throw();
}

}  // namespace

void Job::run_once() {
  const Sources sources = find_sources(context_);
  const conclave::Client client = open_record_client(context_, sources);
  const std::string id = Name::new_id();
  // A cluster that refuses writes, as it does when it is full, still needs its backup.
  std::string record_error = error_of([&] {
    update_record(client, options_.name, [&](JobRecord& record) {
      if (options_.expected_interval.count() > 0) record.interval_seconds = options_.expected_interval.count();
      record.start(id);
    });
  });
  const std::string discard_error = error_of([&] { store_.discard_abandoned(hex_id(sources.cluster_id)); });

  const StoredBackup backup = save(context_, sources, store_, {.id = id, .recipients = options_.recipients});
  last_saved_ = backup.name.time;
  JobRecord record;
  const std::string finish_error = error_of([&] {
    record = update_record(client, options_.name, [&](JobRecord& stored) {
      const conclave::ResponseHeader now = Context::header();
      if (now.cluster_id == sources.cluster_id && std::cmp_greater_equal(number(now.revision), backup.name.revision))
        stored.finish(id, backup.name.time);
    });
  });
  options_.report("saved", backup);
  if (!discard_error.empty()) warn("cannot discard abandoned uploads: " + discard_error);
  if (record.has_saved(id)) return apply_retention(client, backup.name, record);
  if (record_error.empty())
    record_error = finish_error.empty() ? "the cluster lost data during the backup" : finish_error;
  warn("the backup is not recorded in the cluster, so monitoring and retention ignore it: " + record_error);
}

void Job::apply_retention(const conclave::Client& client, const Name& newest, const JobRecord& record) {
  if (options_.keep == 0 && options_.keep_for.count() == 0) return;
  std::vector<std::string> deleted;
  const std::string error = error_of([&] {
    std::vector<StoredBackup> backups = store_.list(newest.cluster);
    const auto others = std::erase_if(backups, [&](const auto& backup) { return !record.has_saved(backup.name.id); });
    if (others > 0)
      print_diagnostic("Retention keeps backups from before a data loss or of another job: " + std::to_string(others) +
                       " in " + newest.cluster + "/");
    // Each backup writes the record, so revisions order the backups even if the clock was wrong.
    std::ranges::sort(backups, {}, [](const StoredBackup& backup) { return backup.name.revision; });
    backups.resize(backups.size() - std::min(backups.size(), static_cast<std::size_t>(options_.keep)));
    for (const StoredBackup& backup : backups) {
      const bool young = options_.keep_for.count() > 0 && newest.time - backup.name.time <= options_.keep_for;
      if (young || backup.name.revision >= newest.revision) continue;
      store_.remove(backup.name.text());
      store_.remove(backup.name.text() + kChecksumSuffix);
      deleted.push_back(backup.name.id);
      options_.report("deleted", backup);
    }
    if (deleted.empty()) return;
    update_record(client, options_.name, [&](JobRecord& stored) {
      for (const std::string& id : deleted) std::erase(stored.saved, id);
    });
  });
  if (!error.empty()) throw Failure(Exit::kError, "the backup was saved, but retention failed: " + error);
}

// The time of the job's last backup, if this location has it and the settings are the same.
std::optional<std::chrono::sys_seconds> Job::last_stored() {
  const Sources sources = find_sources(context_);
  const JobRecord record = read_record(open_record_client(context_, sources), options_.name);
  if (record.saved.empty() || record.interval_seconds != options_.expected_interval.count()) return std::nullopt;
  for (const StoredBackup& backup : store_.list(hex_id(sources.cluster_id))) {
    if (backup.name.id == record.saved.back() && backup.name.encrypted != options_.recipients.empty())
      return backup.name.time;
  }
  return std::nullopt;
}

void Job::run_every(std::chrono::seconds interval) {
  // The wall clock also advances while the machine is suspended.
  const auto is_due = [&] { return !last_saved_ || std::chrono::abs(current_time() - *last_saved_) >= interval; };
  const std::stop_token stop = context_.stop();
  std::chrono::seconds retry = kJobRetryMin;
  while (!stop.stop_requested()) {
    try {
      // Otherwise frequent restarts would replace all older backups.
      if (!last_saved_) last_saved_ = last_stored();
      if (is_due()) run_once();
    } catch (const std::exception& error) {
      if (stop.stop_requested()) return;
      report(error);
      wait_unless_stopped(std::min(retry, interval), stop);
      retry = std::min(2 * retry, kJobRetryMax);
      continue;
    }
    retry = kJobRetryMin;
    print_diagnostic("The next backup is due at " + format_utc(last_saved_.value_or(current_time()) + interval));
    while (wait_unless_stopped(std::chrono::seconds(1), stop) && !is_due()) {
    }
  }
}

}  // namespace ctl::backup
