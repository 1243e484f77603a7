#include "ctl/backup/job_record.h"

#include <algorithm>
#include <iterator>
#include <sstream>

#include "conclave/text.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"

namespace ctl::backup {
namespace {

constexpr const char* kRecordPrefix = "__backups/";
constexpr std::size_t kStartedMax = 64;
constexpr std::size_t kSavedMax = 10'000;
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
  int format = 0;
  if (!(next_line(lines) >> format >> record.last_success >> record.interval_seconds >> record.keys) || format != 1)
    throw Failure(
        Exit::kInvalidInput,
        "the key " + stored->key + " is not a job record of format 1; upgrade conclavectl, or choose another --job");
  for (auto* ids : {&record.started, &record.saved}) {
    std::istringstream line = next_line(lines);
    ids->assign(std::istream_iterator<std::string>(line), {});
  }
  return record;
}

std::string record_text(const JobRecord& record) {
  return "1 " + std::to_string(record.last_success) + " " + std::to_string(record.interval_seconds) + " " +
         std::to_string(record.keys) + "\n" + join(record.started, " ") + "\n" + join(record.saved, " ") + "\n";
}

// Leaves out the bookkeeping of jobs and recipes, which remains when the applications' prefixes are deleted.
std::int64_t count_user_keys(const conclave::Client& client) {
  const std::string unbounded(1, '\0');
  return client.range({.key = unbounded, .range_end = "__", .count_only = true}).or_throw().count +
         client.range({.key = conclave::prefix_end("__"), .range_end = unbounded, .count_only = true}).or_throw().count;
}

}  // namespace

bool JobRecord::has_saved(const std::string& id) const { return std::ranges::find(saved, id) != saved.end(); }

void JobRecord::start(const std::string& id) { append_id(started, id, kStartedMax); }

void JobRecord::finish(const std::string& id, std::chrono::sys_seconds time) {
  if (std::erase(started, id) == 0) return;
  append_id(saved, id, kSavedMax);
  last_success = time.time_since_epoch().count();
}

JobRecord read_record(const conclave::Client& client, const std::string& job) {
  return parse_record(client.get(kRecordPrefix + job).or_throw());
}

JobRecord update_record(const conclave::Client& client, const std::string& job,
                        const std::function<void(JobRecord&)>& change) {
  JobRecord record;
  std::string warning;
  const auto revise = [&](const std::optional<conclave::KeyValue>& stored) {
    record = parse_record(stored);
    const std::int64_t before = std::exchange(record.keys, count_user_keys(client));
    if (record.keys * kEmptiedFactor < before) {
      warning = "the number of keys fell from " + std::to_string(before) + " to " + std::to_string(record.keys) +
                ", so retention will not delete the earlier backups";
      record.started.clear();
      record.saved.clear();
    }
    change(record);
    return record_text(record);
  };
  client.update(kRecordPrefix + job, revise).or_throw();
  if (!warning.empty()) warn(warning);
  return record;
}

}  // namespace ctl::backup
