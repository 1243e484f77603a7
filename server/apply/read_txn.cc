#include "apply/read_txn.h"

#include "apply/compare.h"
#include "apply/txn.h"
#include "base/check.h"

namespace apply {
namespace {

// A reader steps forward when a compaction passed it; what was read before that is of another revision.
constexpr int kAttemptsMax = 16;

// A revision that cannot be read fails all of it, so nothing needs to be validated first: there is nothing to undo.
Status read_branch(mvcc::Reader& reader, const etcdserverpb::TxnRequest& request, Path::const_iterator& path,
                   mvcc::ReadBudget& budget, etcdserverpb::TxnResponse* response) {
  const bool succeeded = *path++;
  response->set_succeeded(succeeded);
  for (const auto& operation : succeeded ? request.success() : request.failure()) {
    auto* part = response->add_responses();
    if (operation.has_request_txn()) {
      part->mutable_response_txn()->mutable_header();
      TRY(read_branch(reader, operation.request_txn(), path, budget, part->mutable_response_txn()));
      continue;
    }
    CHECK(operation.has_request_range(), "a transaction that only reads");
    TRY(check_revision(operation.request_range(), reader.at().revision, reader.at().compacted));
    TRY(reader.read(operation.request_range(), mvcc::Count::kExact, budget, part->mutable_response_range()));
    part->mutable_response_range()->mutable_header()->set_revision(reader.at().revision);
  }
  return {};
}

Status read_once(mvcc::Reader& reader, const etcdserverpb::TxnRequest& request, mvcc::ReadBudget& budget,
                 etcdserverpb::TxnResponse* response) {
  ReaderView view(reader, budget);
  TRY_ASSIGN(const Path path, choose_path(view, request));
  auto position = path.begin();
  TRY(read_branch(reader, request, position, budget, response));
  response->mutable_header()->set_revision(reader.at().revision);
  return {};
}

// So many compares of single values, or passes over the key index, are never refused.
constexpr int kValueComparesFree = 16;
constexpr int kRangeComparesFree = 4;

struct CompareCounts {
  int values = 0;
  int ranges = 0;
  bool values_of_range = false;
};

void count_compares(const etcdserverpb::TxnRequest& request, CompareCounts* counts) {
  for (const auto& compare : request.compare()) {
    const bool value = compare.target() == etcdserverpb::Compare::VALUE;
    const bool range = !compare.range_end().empty();
    counts->values += value ? 1 : 0;
    counts->ranges += range ? 1 : 0;
    counts->values_of_range = counts->values_of_range || (value && range);
  }
  for (const auto* branch : {&request.success(), &request.failure()}) {
    for (const auto& operation : *branch) {
      if (operation.has_request_txn()) count_compares(operation.request_txn(), counts);
    }
  }
}

}  // namespace

bool compares_may_be_costly(const etcdserverpb::TxnRequest& request) {
  CompareCounts counts;
  count_compares(request, &counts);
  return counts.values_of_range || counts.values > kValueComparesFree || counts.ranges > kRangeComparesFree;
}

Status rehearse_compares(mvcc::Reader& reader, const etcdserverpb::TxnRequest& request, mvcc::ReadBudget& budget) {
  ReaderView view(reader, budget);
  for (const auto& compare : request.compare()) {
    Status loaded;
    TRY(view.heads(compare.key(), compare.range_end(), [&](const View::Head& head) {
      if (compare.target() != etcdserverpb::Compare::VALUE) return true;
      if (const auto kv = view.get(head.key); !kv) loaded = ::fail(kv.error());
      return loaded.has_value();
    }));
    TRY(loaded);
  }
  for (const auto* branch : {&request.success(), &request.failure()}) {
    for (const auto& operation : *branch) {
      if (operation.has_request_txn()) TRY(rehearse_compares(reader, operation.request_txn(), budget));
    }
  }
  return {};
}

Status read_txn(mvcc::Reader& reader, const etcdserverpb::TxnRequest& request, mvcc::ReadBudget& budget,
                etcdserverpb::TxnResponse* response) {
  for (int attempt = 0; attempt < kAttemptsMax; ++attempt) {
    const int64_t revision = reader.at().revision;
    response->Clear();
    budget.release(budget.held_bytes());
    Status done = read_once(reader, request, budget, response);
    if (reader.at().revision == revision) return done;
  }
  return fail(Code::kUnavailable, "etcdserver: request timed out");
}

}  // namespace apply
