// Writes that return values, many of them too large for a member to store with the outcome. Each response must equal
// the one that a model computes from the history, whether it was the first, a repeat, or rebuilt by the SDK.
#include <algorithm>
#include <map>
#include <utility>
#include <variant>

#include "conclave/nonblocking.h"
#include "sim/sdk/call.h"
#include "sim/sdk/workloads/workload.h"

namespace sim::sdk {

namespace {

namespace nonblocking = conclave::nonblocking;
using conclave::KeyValue;
using conclave::Op;
using conclave::OpResult;
using conclave::RangeOptions;
using conclave::SortOrder;
using conclave::SortTarget;
using conclave::Txn;

constexpr const char* kValues = "values/";
constexpr std::uint64_t kValueKeys = 5;

std::string text_of(const std::vector<KeyValue>& kvs) {
  std::string text;
  for (const KeyValue& kv : kvs) {
    text += " " + kv.key + "=" + kv.value.substr(0, kv.value.find('.')) + "/" + std::to_string(kv.value.size()) + "@" +
            std::to_string(number(kv.create_revision)) + "-" + std::to_string(number(kv.mod_revision));
  }
  return text;
}

std::string text_of(const OpResult& result) {
  if (const auto* put = result.put()) return "put(" + (put->previous ? text_of(std::vector{*put->previous}) : "") + ")";
  if (const auto* del = result.del()) return "del(" + std::to_string(del->deleted) + text_of(del->previous) + ")";
  if (const auto* range = result.range())
    return "range(" + std::to_string(range->count) + text_of(range->kvs) + (range->more ? " more)" : ")");
  std::string text = result.txn()->succeeded ? "then(" : "otherwise(";
  for (const OpResult& part : result.txn()->results) text += text_of(part);
  return text + ")";
}

// Runs an operation on the keys of one revision.
class ResponseModel {
 public:
  ResponseModel(const History& history, std::int64_t revision) : history_(history), before_(revision) {
    for (const Change* key : history.range(kValues, revision))
      keys_[key->key] = {key->key, key->value, conclave::Revision{key->created}, conclave::Revision{key->revision}};
  }

  OpResult run(const Op& op) {
    return std::visit([this](const auto& what) { return OpResult{apply(what)}; }, op.what);
  }
  bool changed() const { return changed_; }
  const std::map<std::string, KeyValue>& keys() const { return keys_; }

 private:
  std::vector<KeyValue> select(const std::string& key, bool prefix) const {
    std::vector<KeyValue> found;
    for (const auto& [name, kv] : keys_) {
      if (prefix ? name.starts_with(key) : name == key) found.push_back(kv);
    }
    return found;
  }

  conclave::RangeResult apply(const RangeOptions& options) const {
    std::vector<KeyValue> kvs = select(options.key, options.prefix);
    conclave::RangeResult result{.count = std::ssize(kvs)};
    if (options.count_only) return result;
    // Without an order, etcd sorts only the keys that it has read for the limit: one more than that.
    if (options.order == SortOrder::kNone && options.limit > 0 && result.count > options.limit)
      kvs.resize(static_cast<std::size_t>(options.limit) + 1);
    const auto less = [&options](const KeyValue& a, const KeyValue& b) {
      if (options.sort_by == SortTarget::kKey) return a.key < b.key;
      return options.sort_by == SortTarget::kValue ? a.value < b.value : a.mod_revision < b.mod_revision;
    };
    std::ranges::stable_sort(kvs, [&](const KeyValue& a, const KeyValue& b) {
      return options.order == SortOrder::kDescend ? less(b, a) : less(a, b);
    });
    result.more = options.limit > 0 && result.count > options.limit;
    if (result.more) kvs.resize(static_cast<std::size_t>(options.limit));
    if (options.keys_only) std::ranges::for_each(kvs, [](KeyValue& kv) { kv.value.clear(); });
    result.kvs = std::move(kvs);
    return result;
  }

  conclave::PutResult apply(const Op::Put& put) {
    const conclave::Revision now{before_ + 1};
    const auto [entry, created] = keys_.try_emplace(put.key, KeyValue{.key = put.key, .create_revision = now});
    conclave::PutResult result;
    if (!created && put.options.prev_kv) result.previous = entry->second;
    entry->second.value = put.value;
    entry->second.mod_revision = now;
    changed_ = true;
    return result;
  }

  conclave::DeleteResult apply(const Op::Delete& del) {
    const std::vector<KeyValue> kvs = select(del.key, del.options.prefix);
    for (const KeyValue& kv : kvs) keys_.erase(kv.key);
    changed_ = changed_ || !kvs.empty();
    return {.deleted = std::ssize(kvs), .previous = del.options.prev_kv ? kvs : std::vector<KeyValue>()};
  }

  // The workload's only compare is compare::exists().
  conclave::TxnResult apply(const std::shared_ptr<const Txn>& txn) {
    const auto exists = [this](const conclave::Compare& compare) {
      return history_.find(compare.key, before_) != nullptr;
    };
    conclave::TxnResult result;
    result.succeeded = std::ranges::all_of(txn->compares(), exists);
    for (const Op& op : result.succeeded ? txn->then_ops() : txn->otherwise_ops()) result.results.push_back(run(op));
    return result;
  }

  const History& history_;
  const std::int64_t before_;
  std::map<std::string, KeyValue> keys_;
  bool changed_ = false;
};

class ResponsesWorkload final : public Workload {
 public:
  explicit ResponsesWorkload(Simulation& sim) : sim_(sim) {}

  void start(App& app) override {
    for (int i = 0; i < 2; ++i) app.spawn(write(app));
  }

  void check() override {
    for (const auto& [call, value] : writes_) {
      const auto puts = [&wanted = value](const History& history) {
        auto found = history.puts(kValues, wanted);
        const auto together = [](const Change* a, const Change* b) { return a->revision == b->revision; };
        found.erase(std::unique(found.begin(), found.end(), together), found.end());
        return found;
      };
      // A write without a put leaves no value of its own. If it has succeeded, the model has checked its effect.
      if (sim_.in_any_history([&](const History& history) { return !puts(history).empty(); }))
        sim_.check_outcome(*call, puts);
    }
  }

 private:
  Task write(App& app) {
    while (sim_.loading) {
      co_await app.sleep_up_to(3s);
      const std::uint64_t kind = sim_.dice.below(8);
      if (kind == 0) {
        Call<conclave::DeleteResult> call(app, "del");
        const bool all = sim_.dice.one_in(3);
        const Op::Delete del{all ? kValues : any_key(), {.prefix = all, .prev_kv = true, .call = call.options()}};
        (void)begin(call.record());
        nonblocking::del(app.client(), del.key, del.options, checked(call, Op{del}));
        (void)co_await call;
      } else if (kind == 1) {
        Call<conclave::PutResult> call(app, "put");
        const Op::Put put{any_key(), begin(call.record()), {.prev_kv = true, .call = call.options()}};
        nonblocking::put(app.client(), put.key, put.value, put.options, checked(call, Op{put}));
        (void)co_await call;
      } else {
        Call<conclave::TxnResult> call(app, "txn");
        const std::string value = begin(call.record());
        const Txn txn = kind == 2 ? deletion_and_range() : random_txn(value, {}, true);
        nonblocking::commit(app.client(), txn, call.options(), checked(call, conclave::op::txn(txn)));
        (void)co_await call;
      }
    }
  }

  // Returns the value for the call's puts.
  std::string begin(CallRecord& call) {
    return writes_.emplace_back(&call, call.id + std::string(sim_.dice.pick<std::size_t>({1, 700, 2100}), '.')).second;
  }

  std::string any_key() { return kValues + std::to_string(sim_.dice.below(kValueKeys)); }

  RangeOptions random_range() {
    Dice& dice = sim_.dice;
    if (dice.one_in(3)) return {.key = any_key()};
    return {.key = kValues,
            .prefix = true,
            .limit = dice.pick({0, 1, 2}),
            .order = dice.pick({SortOrder::kNone, SortOrder::kAscend, SortOrder::kDescend}),
            .sort_by = dice.pick({SortTarget::kKey, SortTarget::kMod, SortTarget::kValue}),
            .keys_only = dice.one_in(5),
            .count_only = dice.one_in(8)};
  }

  // It changes nothing if the key is missing.
  Txn deletion_and_range() {
    Txn txn;
    txn.then(conclave::op::del(any_key()));
    return txn.then(conclave::op::range(random_range()));
  }

  // A branch writes each key at most once, so a nested transaction is its last write. The outer one has at least one.
  Txn random_txn(const std::string& value, const std::vector<std::string>& written_before, bool outer) {
    Txn txn;
    txn.when(conclave::compare::exists(any_key()));
    for (const bool first : {true, false}) {
      std::vector<std::string> written = written_before;
      const auto add = [&](const Op& op) { first ? txn.then(op) : txn.otherwise(op); };
      for (std::uint64_t steps = 1 + sim_.dice.below(3); steps > 0; --steps) {
        if (sim_.dice.one_in(2)) add(conclave::op::range(random_range()));
        const std::string key = any_key();
        if (std::ranges::count(written, key) > 0) continue;
        written.push_back(key);
        const bool prev_kv = sim_.dice.one_in(2);
        add(sim_.dice.one_in(3) ? conclave::op::del(key, {.prev_kv = prev_kv})
                                : conclave::op::put(key, value, {.prev_kv = prev_kv}));
      }
      if (outer && sim_.dice.one_in(3)) add(conclave::op::txn(random_txn(value, written, false)));
      if (sim_.dice.one_in(2)) add(conclave::op::range(random_range()));
    }
    return txn;
  }

  template <class T>
  conclave::Completion<T> checked(const Call<T>& call, const Op& op) {
    return call.done([this, op, &record = call.record()](const conclave::Result<T>& result) {
      if (result) check_response(record, op, number(result->revision), text_of(OpResult{*result}));
    });
  }

  void check_response(const CallRecord& call, const Op& op, std::int64_t revision, const std::string& response) {
    std::string expected;
    const auto matches = [&](const History& history, std::int64_t at) {
      if (at != revision) return false;
      for (const std::int64_t before : {revision, revision - 1}) {
        ResponseModel model(history, before);
        const std::string text = text_of(model.run(op));
        if (model.changed() != (before < revision) || model.keys() != ResponseModel(history, revision).keys()) continue;
        expected = text;
        if (text == response) return true;
      }
      return false;
    };
    sim_.journal.count("response checked");
    if (!sim_.sometime_during(call, matches))
      sim_.journal.violation(call.describe() + " returned " + response + " at revision " + std::to_string(revision) +
                             ", but the history has " + (expected.empty() ? "no such write" : expected));
  }

  Simulation& sim_;
  std::vector<std::pair<const CallRecord*, std::string>> writes_;
};

}  // namespace

std::unique_ptr<Workload> make_responses(Simulation& sim) { return std::make_unique<ResponsesWorkload>(sim); }

}  // namespace sim::sdk
