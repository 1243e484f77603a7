#include "ctl/backup/job_record.h"

#include <algorithm>
#include <iterator>
#include <sstream>

#include "ctl/output/failure.h"
#include "ctl/output/text.h"

namespace ctl::backup {
namespace {

constexpr const char* kRecordPrefix = "__backups/";
constexpr const char* kRecordMagic = "conclave-backup-job";
constexpr std::chrono::milliseconds kRecordTimeout = std::chrono::minutes(1);  // outlasts a restart of the cluster
constexpr std::size_t kStartedMax = 64;
constexpr std::size_t kSavedMax = 5000;
constexpr std::int64_t kEmptiedFactor = 10;

void append_id(std::vector<std::string>& ids, const std::string& id, std::size_t limit) {
  ids.push_back(id);
  if (ids.size() > limit) ids.erase(ids.begin());
}

std::istringstream next_line(std::istream& lines) {
  std::string line;
  std::getline(lines, line);
  return std::istringstream(line);
}

JobRecord parse_record(const std::optional<conclave::KeyValue>& stored) {
  JobRecord record;
  if (!stored) return record;
  std::istringstream lines(stored->value);
  std::istringstream fields = next_line(lines);
  std::string magic;
  int format = 0;
  std::int64_t version = 0;
  fields >> magic >> format >> record.last_success >> record.interval_seconds >> record.keys >> version >>
      record.recipients;
  if (!fields || magic != kRecordMagic || format != 1)
    throw Failure(
        Exit::kInvalidInput,
        "the key " + stored->key + " is not a job record of format 1; upgrade conclavectl, or choose another --job");
  if (version != stored->version) return record;  // another program copied it here, perhaps without the data
  // Release 0.4.0 does not write these fields.
  if (std::string id; fields >> id && Name::is_id(id)) record.id = id;
  if (std::string unused; fields >> unused) fields >> record.retention_failures;
  for (auto* ids : {&record.started, &record.saved}) {
    std::istringstream line = next_line(lines);
    ids->assign(std::istream_iterator<std::string>(line), {});
  }
  return record;
}

std::string record_text(const JobRecord& record, std::int64_t version) {
  const std::string fields =
      join({kRecordMagic, "1", std::to_string(record.last_success), std::to_string(record.interval_seconds),
            std::to_string(record.keys), std::to_string(version), record.recipients, record.id, "0",
            std::to_string(record.retention_failures)},
           " ");
  return join({fields, join(record.started, " "), join(record.saved, " "), ""}, "\n");
}

conclave::Client open_record_client(conclave::ClientOptions options) {
  options.key_prefix.clear();
  options.call_timeout = std::max(options.call_timeout, kRecordTimeout);
  return conclave::Client::open(std::move(options)).or_throw();
}

}  // namespace

bool JobRecord::has_saved(const StoredBackup& backup) const {
  return std::ranges::find(saved, entry(backup)) != saved.end();
}

void JobRecord::set_keys(std::int64_t count) {
  const std::int64_t before = std::exchange(keys, count);
  if (count * kEmptiedFactor >= before) return;
  warn("the number of keys without a lease fell from " + std::to_string(before) + " to " + std::to_string(count) +
       ", so retention will not delete the earlier backups");
  started.clear();
  saved.clear();
}

void JobRecord::start(const std::string& backup_id) { append_id(started, backup_id, kStartedMax); }

void JobRecord::finish(const StoredBackup& backup, const std::string& recipients_digest) {
  if (std::erase(started, backup.name.id) == 0) return;
  append_id(saved, entry(backup), kSavedMax);
  last_success = backup.name.time.time_since_epoch().count();
  recipients = recipients_digest;
}

bool is_job_record(const conclave::KeyValue& kv) {
  return kv.key.starts_with(kRecordPrefix) && kv.value.starts_with(kRecordMagic);
}

RecordKey::RecordKey(conclave::ClientOptions options, const std::string& job, std::stop_token stop)
    : client_(open_record_client(std::move(options))), key_(kRecordPrefix + job), call_{.stop = std::move(stop)} {}

JobRecord RecordKey::read() const { return parse_record(client_.get(key_, {.call = call_}).or_throw()); }

JobRecord RecordKey::update(const std::function<void(JobRecord&)>& change) const {
  JobRecord record;
  const auto revise = [&](const std::optional<conclave::KeyValue>& stored) {
    record = parse_record(stored);
    change(record);
    return record_text(record, stored ? stored->version + 1 : 1);
  };
  client_.update(key_, revise, {.call = call_}).or_throw();
  return record;
}

}  // namespace ctl::backup
