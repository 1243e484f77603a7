#include "ctl/backup/job.h"

#include <absl/strings/escaping.h>

#include <algorithm>

#include "ctl/backup/crypto.h"
#include "ctl/backup/key_count.h"
#include "ctl/backup/origin.h"
#include "ctl/backup/save.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"
#include "ctl/process/waiting.h"

namespace ctl::backup {
namespace {

constexpr std::chrono::seconds kJobRetryMin{2};
constexpr std::chrono::seconds kJobRetryMax{900};
constexpr std::size_t kFailedDeletionsMax = 100;
constexpr int kSpacingPerAgeMax = 4;

// Runs a step whose failure must not prevent the backup, and returns its error message, if any.
std::string error_of(const std::function<void()>& step) {
  try {
    step();
    return {};
  } catch (const std::exception& error) {
    return error.what();
  }
}

RecordKey open_record(Context& context, const Sources& sources, const std::string& job) {
  conclave::ClientOptions options = context.options();
  options.endpoints = sources.endpoints;
  return {std::move(options), job, context.stop()};
}

std::string digest_of(const std::vector<conclave::AgeRecipient>& recipients) {
  std::string keys;
  for (const conclave::AgeRecipient& recipient : recipients) keys += recipient.key;
  return recipients.empty() ? "-" : absl::BytesToHexString(sha256(keys).substr(0, 8));
}

// The upper quartile is misled neither by a few manual backups in quick succession, nor by an outage or a wrong date.
std::chrono::seconds usual_spacing(std::vector<StoredBackup> backups) {
  if (backups.size() < 2) return {};
  std::ranges::sort(backups, {}, [](const StoredBackup& backup) { return backup.name.time; });
  std::vector<std::chrono::seconds> gaps;
  for (std::size_t i = 1; i < backups.size(); ++i) gaps.push_back(backups[i].name.time - backups[i - 1].name.time);
  std::ranges::sort(gaps);
  return gaps[3 * gaps.size() / 4];
}

// The record alone is not enough, because a data loss erases it. Nor is the location, which may be an unmounted volume.
void require_no_earlier_encryption(const JobRecord& record, Store& store) {
  const auto refusal = [](Exit code, const std::string& cause) {
    return Failure(code, "cannot save an unencrypted backup " + cause +
                             "; set --recipient or CONCLAVE_BACKUP_RECIPIENT, or pass --plaintext");
  };
  std::vector<StoredBackup> backups;
  try {
    backups = store.list("");
  } catch (const Failure& failure) {
    throw refusal(failure.code(), std::string("without checking for encrypted ones: ") + failure.what());
  }
  for (const StoredBackup& backup : backups) {
    if (backup.name.encrypted)
      throw refusal(Exit::kBadArguments, "in a location that has encrypted ones, such as " + backup.name.text());
  }
  if (record.recipients != digest_of({}))
    throw refusal(Exit::kBadArguments,
                  "after this job's last one was encrypted (a second schedule needs its own --job)");
}

}  // namespace

void Job::run_once() {
  const Sources sources = find_sources(context_);
  const RecordKey key = open_record(context_, sources, options_.name);
  const std::string id = Name::new_id();
  JobRecord before;
  // A cluster that refuses writes, as it does when it is full, still needs its backup.
  std::string record_error = error_of([&] {
    const std::int64_t keys = count_durable_keys(key.client(), context_.stop());
    key.update([&](JobRecord& record) {
      if (options_.expected_interval.count() > 0) record.interval_seconds = options_.expected_interval.count();
      record.set_keys(keys);
      record.start(id);
      before = record;
    });
  });
  const std::string discard_error = error_of([&] { store_.discard_abandoned(hex_id(sources.cluster_id)); });
  if (options_.recipients.empty() && !options_.plaintext_intended) require_no_earlier_encryption(before, store_);

  const std::string origin = join({options_.origin_label, options_.name, before.id}, "_");
  const StoredBackup backup =
      save(context_, sources, store_, {.id = id, .origin = origin, .recipients = options_.recipients});
  last_saved_ = backup.name.time;
  JobRecord record;
  const std::string finish_error = error_of([&] {
    const std::int64_t keys = count_durable_keys(key.client(), context_.stop());
    record = key.update([&](JobRecord& stored) {
      stored.set_keys(keys);
      const conclave::ResponseHeader now = Context::header();  // of the read of `stored`
      if (now.cluster_id == sources.cluster_id && std::cmp_greater_equal(number(now.revision), backup.name.revision))
        stored.finish(backup, digest_of(options_.recipients));
    });
  });
  options_.report("saved", backup);
  if (!discard_error.empty()) warn("cannot discard abandoned uploads: " + discard_error);
  if (!record.has_saved(backup)) {
    if (record_error.empty()) record_error = finish_error.empty() ? "the cluster lost data meanwhile" : finish_error;
    throw Failure(Exit::kFailedAfterBackup,
                  "the backup was saved, but not recorded in the cluster, so monitoring and retention ignore it: " +
                      record_error);
  }
  prune(key, backup, record);
}

// Records the outcome, because a job whose retention fails still has recent backups, and would look healthy.
void Job::prune(const RecordKey& key, const StoredBackup& newest, const JobRecord& record) {
  bool done = false;
  const std::string error = error_of([&] {
    const auto backups = expired(newest, record);
    if (backups) remove(key, *backups);
    done = backups.has_value();
  });
  const std::int64_t failures = done ? 0 : record.retention_failures + 1;
  if (failures != record.retention_failures) {
    const std::string record_error =
        error_of([&] { key.update([&](JobRecord& stored) { stored.retention_failures = failures; }); });
    if (!record_error.empty()) warn("cannot record the outcome of retention: " + record_error);
  }
  if (!error.empty()) throw Failure(Exit::kFailedAfterBackup, "the backup was saved, but retention failed: " + error);
}

std::optional<std::vector<StoredBackup>> Job::expired(const StoredBackup& saved, const JobRecord& record) {
  if (options_.keep == 0 && options_.keep_for.count() == 0) return std::vector<StoredBackup>();
  const Name& newest = saved.name;
  std::vector<StoredBackup> backups = store_.list(newest.cluster);
  // The upload has confirmed the new backup, but the listing may lag.
  if (std::ranges::none_of(backups, [&](const auto& backup) { return backup.name.id == newest.id; }))
    backups.push_back(saved);
  if (const auto others = std::erase_if(backups, [&](const auto& backup) { return !record.has_saved(backup); }))
    print_diagnostic("Retention keeps backups that are not in this job's record: " + std::to_string(others) + " in " +
                     newest.cluster + "/");
  if (const auto spacing = std::min(usual_spacing(backups), std::chrono::seconds(record.interval_seconds));
      options_.keep_for.count() > 0 && options_.keep_for < spacing / kSpacingPerAgeMax) {
    warn("retention deletes nothing, because --keep-for (" + human_duration(options_.keep_for) +
         ") is far below the time between backups (" + human_duration(spacing) +
         "). The unit m means minutes; for six months, write 180d. To keep only a number of backups, use --keep alone");
    return std::nullopt;
  }
  // Each backup writes the record, so revisions order the backups even if the clock was wrong.
  std::ranges::sort(backups, {}, [](const StoredBackup& backup) { return backup.name.revision; });
  backups.resize(backups.size() - std::min(backups.size(), static_cast<std::size_t>(options_.keep)));
  std::erase_if(backups, [&](const StoredBackup& backup) {
    const bool young = options_.keep_for.count() > 0 && newest.time - backup.name.time <= options_.keep_for;
    return young || backup.name.revision >= newest.revision;
  });
  return backups;
}

// One protected object must not keep all the others.
void Job::remove(const RecordKey& key, const std::vector<StoredBackup>& backups) {
  std::vector<std::string> deleted;
  std::vector<std::string> errors;
  for (const StoredBackup& backup : backups) {
    const std::string error = error_of([&] {
      store_.remove(backup.name.text());
      deleted.push_back(JobRecord::entry(backup));
      store_.remove(backup.name.text() + kChecksumSuffix);
      if (!backup.origin.empty()) store_.remove(origin_file(backup));
      options_.report("deleted", backup);
    });
    if (!error.empty()) errors.push_back(error);
    if (errors.size() == kFailedDeletionsMax || context_.stop().stop_requested()) break;
  }
  if (!deleted.empty()) {
    key.update([&](JobRecord& stored) {
      for (const std::string& entry : deleted) std::erase(stored.saved, entry);
    });
  }
  if (!errors.empty()) throw Failure(Exit::kError, errors.front());
}

// The time of the job's last backup, if this location has it, and the interval and the recipients are the same.
std::optional<std::chrono::sys_seconds> Job::last_stored() {
  const Sources sources = find_sources(context_);
  JobRecord record;
  // After an error, the record is empty, so a backup follows and reports the cause.
  error_of([&] { record = open_record(context_, sources, options_.name).read(); });
  if (record.saved.empty() || record.interval_seconds != options_.expected_interval.count() ||
      record.recipients != digest_of(options_.recipients))
    return std::nullopt;
  for (const StoredBackup& backup : store_.list(hex_id(sources.cluster_id))) {
    if (JobRecord::entry(backup) == record.saved.back()) return backup.name.time;
  }
  return std::nullopt;
}

void Job::run_every(std::chrono::seconds interval) {
  queue_diagnostics();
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
