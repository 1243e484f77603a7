// The store holds the keys of the compacted revision and every later put. Whatever of that is not live is history.
#include "ctl/usage/scan.h"

#include "conclave/maintenance.h"
#include "conclave/text.h"
#include "conclave/watch.h"
#include "ctl/doctor/metrics_page.h"
#include "ctl/output/text.h"
#include "ctl/transfer/page_size.h"

namespace ctl {
namespace {

constexpr int kScanAttemptsMax = 3;
constexpr std::chrono::milliseconds kReplaySilence{200};

class UsageScan {
 public:
  using Clock = std::chrono::steady_clock;

  UsageScan(const conclave::Client& client, const UsageOptions& options, Clock::time_point deadline)
      : client_(client), options_(options), deadline_(deadline), tally_(options.prefix, options.depth) {}

  UsageReport run() {
    UsageReport report;
    std::string phase = "the live keys";
    try {
      report.has_history = options_.history && is_replay_safe();
      read_keys(revision_, &UsageRow::live);
      phase = "the history";
      if (report.has_history) replay_history();
    } catch (const conclave::Exception& failed) {
      const bool compacted = failed.error().code == conclave::Code::kOutOfRange;
      const bool expired = revision_ != conclave::Revision{} && Clock::now() >= deadline_;
      if (!compacted && !expired) throw;
      report.incomplete =
          (compacted ? "compactions interrupted the scan of " : "the time limit ended the scan of ") + phase;
    }
    report.revision = revision_;
    report.rows = tally_.finish();
    for (const UsageRow& row : report.rows) report.total.add(row);
    return report;
  }

 private:
  conclave::CallOptions call(std::optional<std::chrono::milliseconds> timeout = std::nullopt) const {
    const auto remaining = std::chrono::ceil<std::chrono::milliseconds>(deadline_ - Clock::now());
    return {.timeout = std::min(timeout.value_or(options_.connection.call_timeout), remaining), .stop = options_.stop};
  }

  // etcd loads its whole history into memory for a watch that starts in the past.
  bool is_replay_safe() const {
    for (const std::string& endpoint : options_.connection.endpoints) {
      const auto page = conclave::Maintenance::open(options_.connection, endpoint).or_throw().fetch("/metrics", call());
      if (page) return MetricsPage(page->body).is_from_conclave();
    }
    return false;
  }

  void count(const conclave::KeyValue& kv, UsageAmount UsageRow::*amount) {
    tally_.add(kv, amount);
    if (++versions_read_ % 64 == 0 && options_.on_progress) options_.on_progress(versions_read_);
  }

  // Large values can follow small ones. Conclave limits the response to a transaction, but not that to a plain range.
  // It also limits the work of a transaction, which even one key can exceed at a revision that millions of keys follow.
  conclave::Result<conclave::RangeResult> read_page(conclave::RangeOptions range, std::int64_t limit,
                                                    bool& plain) const {
    range.limit = limit;
    const auto read_plain = [&] {
      range.call = call();
      return client_.range(range);
    };
    if (plain) return read_plain();
    auto result = client_.commit(conclave::Txn().then(conclave::op::range(range)), call());
    plain = !result && limit == 1 && result.error().code == conclave::Code::kResourceExhausted;
    if (plain) return read_plain();
    if (!result) return conclave::fail(result.error());
    auto page = std::get<conclave::RangeResult>(std::move(result->results.at(0).value));
    page.revision = result->revision;
    return page;
  }

  // Sets a `revision` of zero to the current one.
  void read_keys(conclave::Revision& revision, UsageAmount UsageRow::*amount) {
    conclave::RangeOptions rest{.key = options_.prefix, .prefix = true, .revision = revision};
    bool plain = false;
    for (PageSize size;;) {
      const auto page = size.read_page([&](std::int64_t limit) { return read_page(rest, limit, plain); }).or_throw();
      if (revision == conclave::Revision{}) revision = page.revision;
      for (const conclave::KeyValue& kv : page.kvs) count(kv, amount);
      if (!page.more || page.kvs.empty()) return;
      rest = {
          .key = page.kvs.back().key + '\0', .range_end = conclave::prefix_end(options_.prefix), .revision = revision};
    }
  }

  bool is_readable(conclave::Revision revision) const {
    const std::string key = options_.prefix.empty() ? std::string(1, '\0') : options_.prefix;
    return client_.range({.key = key, .revision = revision, .count_only = true, .call = call()}).has_value();
  }

  // Deletes are left out, because the client holds all events of one revision in memory.
  void replay_history() {
    conclave::Revision position{1};  // an empty store's revision
    const conclave::WatchOptions puts{
        .key = options_.prefix, .prefix = true, .from = conclave::Revision{2}, .deletes = false};
    conclave::Watch watch = conclave::Watch::open(client_, puts).or_throw();
    while (position < revision_ && watch.synced() < revision_) {
      if (Clock::now() >= deadline_) throw conclave::Exception({.code = conclave::Code::kDeadlineExceeded});
      auto next = watch.next(call(kReplaySilence));
      if (!next && next.error().code == conclave::Code::kDeadlineExceeded) {
        watch.request_progress();
        continue;
      }
      const conclave::WatchBatch batch = std::move(next).or_throw();
      const bool skipped = batch.gap && number(position) > 1 && is_readable(batch.gap->after);  // by a recovery
      if (batch.gap && !skipped && (number(position) > 1 || batch.revision > revision_))
        throw conclave::Exception({.code = conclave::Code::kOutOfRange});
      position = batch.revision;
      if (position > revision_) return;
      if (batch.gap && !skipped && position < revision_)
        read_keys(position, &UsageRow::stored);  // the compacted revision
      for (const conclave::Event& event : batch.events) count(event.kv, &UsageRow::stored);
    }
  }

  const conclave::Client& client_;
  const UsageOptions& options_;
  const Clock::time_point deadline_;
  UsageTally tally_;
  conclave::Revision revision_{};
  std::uint64_t versions_read_ = 0;
};

}  // namespace

UsageReport scan_usage(const conclave::Client& client, const UsageOptions& options) {
  const auto deadline = UsageScan::Clock::now() + options.time_limit;
  for (int attempt = 1;; ++attempt) {
    const auto started = UsageScan::Clock::now();
    UsageReport report = UsageScan(client, options, deadline).run();
    const auto now = UsageScan::Clock::now();
    // An attempt with less time than this one would return even less.
    if (report.incomplete.empty() || attempt == kScanAttemptsMax || deadline - now < now - started) return report;
  }
}

Json usage_json(const UsageReport& report, std::size_t rows_max) {
  const auto with_sums = [&report](const UsageRow& row, Json fields) {
    fields.update({{"keys", row.live.count}, {"live_bytes", row.live.bytes}});
    if (report.has_history)
      fields.update({{"history_versions", row.history_versions()}, {"history_bytes", row.history_bytes()}});
    return fields;
  };
  Json rows = Json::array();
  for (const UsageRow& row : report.rows) {
    if (rows.size() == rows_max) break;
    rows.push_back(with_sums(
        row, {{"prefix", conclave::base64_encode(row.prefix)}, {"text", escape(row.prefix)}, {"merged", row.merged}}));
  }
  return {{"revision", number(report.revision)},
          {"incomplete", report.incomplete},
          {"has_history", report.has_history},
          {"total", with_sums(report.total, Json::object())},
          {"rows", rows},
          {"omitted_rows", report.rows.size() - rows.size()}};
}

}  // namespace ctl
