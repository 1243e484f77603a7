#include "mvcc/range.h"

#include <algorithm>
#include <queue>
#include <utility>
#include <vector>

#include "mvcc/mvcc.h"

namespace mvcc {
namespace {

using etcdserverpb::RangeRequest;
using etcdserverpb::RangeResponse;

// A key of the range. Its bytes are kept (in Collected::keys) only where the answer is made without its row.
struct Item {
  Found found;
  size_t key_at = 0;
  size_t key_size = 0;
};

struct Collected {
  std::vector<Item> items;
  std::string keys;
  int64_t count = 0;  // of all keys, whatever the limit
  std::string_view key(const Item& item) const { return std::string_view(keys).substr(item.key_at, item.key_size); }
};

bool has_filters(const RangeRequest& request) {
  return request.min_mod_revision() != 0 || request.max_mod_revision() != 0 || request.min_create_revision() != 0 ||
         request.max_create_revision() != 0;
}

// etcd's IsDefaultOrdering: no order at all counts as one, so that with a target other than the key the limit cuts
// first and the rest is sorted after (quirk 17).
bool limit_cuts_first(const RangeRequest& request) {
  const bool in_key_order =
      request.sort_order() == RangeRequest::NONE ||
      (request.sort_target() == RangeRequest::KEY && request.sort_order() == RangeRequest::ASCEND);
  return in_key_order && !has_filters(request);
}

// The limit applies to the keys from the last one backwards.
bool limit_cuts_from_the_end(const RangeRequest& request) {
  return request.sort_target() == RangeRequest::KEY && request.sort_order() == RangeRequest::DESCEND &&
         !has_filters(request);
}

bool is_filtered_out(const RangeRequest& request, const Found& found) {
  const int64_t mod = revision_of(found.id).main;
  const int64_t create = found.create_revision;
  return (request.max_mod_revision() != 0 && mod > request.max_mod_revision()) ||
         (request.min_mod_revision() != 0 && mod < request.min_mod_revision()) ||
         (request.max_create_revision() != 0 && create > request.max_create_revision()) ||
         (request.min_create_revision() != 0 && create < request.min_create_revision());
}

// Locks and queues read their few oldest or newest keys. This drops most other keys before they are copied and sorted.
class RevisionShortlist {
 public:
  explicit RevisionShortlist(const RangeRequest& request)
      : request_(request),
        applies_(request.limit() > 0 && request.limit() <= kLimitMax && !limit_cuts_first(request) &&
                 (request.sort_target() == RangeRequest::CREATE || request.sort_target() == RangeRequest::MOD)) {}

  // False if the key cannot be in the response, nor be the one that sets `more`. Takes the keys in ascending order.
  bool admits(const Found& found) {
    if (!applies_ || !found.newest) return true;
    const int64_t revision =
        request_.sort_target() == RangeRequest::CREATE ? found.create_revision : revision_of(found.id).main;
    const int64_t rank = request_.sort_order() == RangeRequest::DESCEND ? -revision : revision;
    const bool full = std::ssize(best_) > request_.limit();
    if ((full && rank >= best_.top()) || is_filtered_out(request_, found)) return false;
    if (full) best_.pop();
    best_.push(rank);
    return true;
  }

 private:
  static constexpr int64_t kLimitMax = 128;

  const RangeRequest& request_;
  const bool applies_;
  std::priority_queue<int64_t> best_;  // the lowest ranks so far
};

// Counting is cheap, so a range with far too many keys fails before any of them is visited.
Status check_key_count(const KeyIndex& index, int64_t revision, const RangeRequest& request, ReadBudget& budget) {
  const bool stops_early = request.limit() > 0 && (limit_cuts_first(request) || limit_cuts_from_the_end(request));
  if (request.range_end().empty() || request.count_only() || stops_early) return {};
  int64_t keys = 0;
  index.count(Interval::of(request.key(), request.range_end()), revision, &keys, &budget);
  ReadBudget afterwards = budget;
  afterwards.read(keys * ReadBudget::kIndexEntryBytes);
  if (request.limit() <= 0 && !has_filters(request)) afterwards.hold(keys * ReadBudget::kHeldKeyBytes);
  if (afterwards.exceeded()) budget = afterwards;
  return budget.check();
}

// The keys that the response may contain, in ascending order, and the count of all. False: the revision is forgotten.
bool collect(const KeyIndex& index, int64_t revision, const RangeRequest& request, Count count, bool keep_keys,
             ReadBudget& budget, Collected* out) {
  const Interval interval = Interval::of(request.key(), request.range_end());
  if (request.count_only()) return index.count(interval, revision, &out->count, &budget);
  const bool backwards = limit_cuts_from_the_end(request);
  const int64_t limit = request.limit() > 0 && (backwards || limit_cuts_first(request)) ? request.limit() : INT64_MAX;
  RevisionShortlist shortlist(request);
  const auto keep = [&](std::string_view key, const Found& found) {
    if (keep_keys) budget.read(std::ssize(key));
    if (shortlist.admits(found)) {
      out->items.push_back({.found = found, .key_at = out->keys.size(), .key_size = keep_keys ? key.size() : 0});
      if (keep_keys) out->keys += key;
    }
    return ++out->count <= limit && !budget.exceeded();  // one key beyond the limit shows that there are more
  };
  if (!index.walk(interval, revision, backwards, keep, &budget)) return false;
  if (backwards) std::reverse(out->items.begin(), out->items.end());
  return out->count <= limit || count == Count::kUpToLimit || index.count(interval, revision, &out->count, &budget);
}

// Of rows that are not their key's newest the index knows no more than the id.
Result<bool> complete_heads(const Source& source, int64_t revision, ReadBudget& budget, std::vector<Item>* items) {
  std::vector<std::pair<store::RowId, size_t>> missing;
  for (size_t i = 0; i < items->size(); ++i) {
    Found& found = (*items)[i].found;
    if (found.newest) continue;
    if (const KeyValuePtr kv = source.cache.get(found.id)) {
      found = {found.id, false, kv->create_revision, kv->version, kv->lease};
    } else {
      missing.emplace_back(found.id, i);
    }
  }
  if (missing.empty()) return true;
  budget.read(std::ssize(missing) * ReadBudget::kStoreRowBytes);
  TRY(budget.check());
  std::sort(missing.begin(), missing.end());
  std::vector<store::RowId> ids;
  ids.reserve(missing.size());
  for (const auto& [id, i] : missing) ids.push_back(id);
  return source.rows.load(revision, ids, true, [&](size_t i, const store::RowView& row) {
    (*items)[missing[i].second].found = {row.id, false, row.create_revision, row.version, row.lease};
    return true;
  });
}

template <class Iterator, class Field>
void sort_by(Iterator begin, Iterator end, bool descending, Field field) {
  std::stable_sort(
      begin, end, [&](const auto& a, const auto& b) { return descending ? field(b) < field(a) : field(a) < field(b); });
}

// All targets that need no value.
void sort_items(const RangeRequest& request, std::vector<Item>* items) {
  const bool descending = request.sort_order() == RangeRequest::DESCEND;
  switch (request.sort_target()) {
    case RangeRequest::KEY:
      if (descending) std::reverse(items->begin(), items->end());
      break;
    case RangeRequest::VERSION:
      sort_by(items->begin(), items->end(), descending, [](const Item& item) { return item.found.version; });
      break;
    case RangeRequest::CREATE:
      sort_by(items->begin(), items->end(), descending, [](const Item& item) { return item.found.create_revision; });
      break;
    case RangeRequest::MOD:
      sort_by(items->begin(), items->end(), descending, [](const Item& i) { return revision_of(i.found.id).main; });
      break;
    default:
      break;
  }
}

Status fill_keys(const Collected& collected, ReadBudget& budget, RangeResponse* response) {
  for (const Item& item : collected.items) budget.hold(ReadBudget::kHeldKeyBytes + static_cast<int64_t>(item.key_size));
  TRY(budget.check());
  response->mutable_kvs()->Reserve(static_cast<int>(collected.items.size()));
  for (const Item& item : collected.items) {
    const std::string_view key = collected.key(item);
    mvccpb::KeyValue* kv = response->add_kvs();
    kv->set_key(key.data(), key.size());
    kv->set_create_revision(item.found.create_revision);
    kv->set_mod_revision(revision_of(item.found.id).main);
    kv->set_version(item.found.version);
    kv->set_lease(item.found.lease);
  }
  return {};
}

void fill_row(const store::RowView& row, mvccpb::KeyValue* to) {
  to->set_key(row.key.data(), row.key.size());
  to->set_value(row.value.data(), row.value.size());
  to->set_create_revision(row.create_revision);
  to->set_mod_revision(revision_of(row.id).main);
  to->set_version(row.version);
  to->set_lease(row.lease);
}

int64_t bytes_of(const store::RowView& row) { return std::ssize(row.key) + std::ssize(row.value); }

// Calls visit(place, row) for each item: first those in the cache, then the others by ascending row id, which reads the
// store's pages in order.
template <class Visit>
Result<bool> visit_values(const Source& source, int64_t revision, const std::vector<Item>& items, ReadBudget& budget,
                          const Visit& visit) {
  std::vector<std::pair<store::RowId, uint32_t>> missing;
  for (size_t i = 0; i < items.size(); ++i) {
    const store::RowId id = items[i].found.id;
    if (const KeyValuePtr kv = source.cache.get(id)) {
      const store::RowView row{id, kv->key, kv->create_revision, kv->version, kv->lease, kv->value};
      budget.read(ReadBudget::kIndexEntryBytes + bytes_of(row));
      visit(i, row);
      TRY(budget.check());
    } else {
      missing.emplace_back(id, static_cast<uint32_t>(i));
    }
  }
  if (missing.empty()) return true;
  budget.read(std::ssize(missing) * ReadBudget::kStoreRowBytes);
  TRY(budget.check());
  std::sort(missing.begin(), missing.end());
  std::vector<store::RowId> ids;
  ids.reserve(missing.size());
  for (const auto& [id, i] : missing) ids.push_back(id);
  const bool single = items.size() == 1;
  const ValueCache::Sample cached = single ? ValueCache::Sample() : source.cache.sample_of_range();
  TRY_ASSIGN(const bool there, source.rows.load(revision, ids, false, [&](size_t i, const store::RowView& row) {
    const uint32_t place = missing[i].second;
    budget.read(bytes_of(row));
    visit(place, row);
    if (items[place].found.newest && cached.includes(i)) source.cache.put(row.id, make_key_value(row), single);
    return !budget.exceeded();
  }));
  TRY(budget.check());
  return there;
}

Result<bool> fill_values(const Source& source, int64_t revision, const std::vector<Item>& items, ReadBudget& budget,
                         RangeResponse* response) {
  budget.hold(std::ssize(items) * ReadBudget::kHeldKeyBytes);
  TRY(budget.check());
  response->mutable_kvs()->Reserve(static_cast<int>(items.size()));
  for (size_t i = 0; i < items.size(); ++i) response->add_kvs();
  return visit_values(source, revision, items, budget, [&](size_t place, const store::RowView& row) {
    budget.hold(bytes_of(row));
    fill_row(row, response->mutable_kvs(static_cast<int>(place)));
  });
}

// Reads every value, but holds only those that are within the limit so far. Equal values stay in key order.
Result<bool> fill_sorted_by_value(const Source& source, int64_t revision, const RangeRequest& request,
                                  const std::vector<Item>& items, ReadBudget& budget, RangeResponse* response) {
  struct Candidate {
    size_t place;
    mvccpb::KeyValue kv;
  };
  const bool descending = request.sort_order() == RangeRequest::DESCEND;
  const auto precedes = [descending](std::string_view value, size_t place, const Candidate& other) {
    const int order = value.compare(other.kv.value());
    return order == 0 ? place < other.place : (order < 0) != descending;
  };
  const auto before = [&](const Candidate& a, const Candidate& b) { return precedes(a.kv.value(), a.place, b); };
  std::vector<Candidate> kept;  // a heap with the last one in front
  const auto consider = [&](size_t place, const store::RowView& row) {
    if (request.limit() > 0 && std::ssize(kept) == request.limit()) {
      if (!precedes(row.value, place, kept.front())) return;
      std::pop_heap(kept.begin(), kept.end(), before);
      const mvccpb::KeyValue& last = kept.back().kv;
      budget.release(ReadBudget::kHeldKeyBytes + std::ssize(last.key()) + std::ssize(last.value()));
      kept.pop_back();
    }
    budget.hold(ReadBudget::kHeldKeyBytes + bytes_of(row));
    kept.push_back({place, {}});
    fill_row(row, &kept.back().kv);
    std::push_heap(kept.begin(), kept.end(), before);
  };
  TRY_ASSIGN(const bool there, visit_values(source, revision, items, budget, consider));
  std::sort_heap(kept.begin(), kept.end(), before);
  for (Candidate& candidate : kept) {
    if (request.keys_only()) {
      budget.release(std::ssize(candidate.kv.value()));
      std::string().swap(*candidate.kv.mutable_value());
    }
    *response->add_kvs() = std::move(candidate.kv);
  }
  return there;
}

}  // namespace

KeyValuePtr make_key_value(const store::RowView& row) {
  auto kv = std::make_shared<KeyValue>();
  kv->key = row.key;
  kv->value = row.value;
  kv->create_revision = row.create_revision;
  kv->mod_revision = revision_of(row.id).main;
  kv->version = row.version;
  kv->lease = row.lease;
  return kv;
}

void fill(const KeyValue& from, mvccpb::KeyValue* to) {
  to->set_key(from.key.data(), from.key.size());
  to->set_value(from.value.data(), from.value.size());
  to->set_create_revision(from.create_revision);
  to->set_mod_revision(from.mod_revision);
  to->set_version(from.version);
  to->set_lease(from.lease);
}

Result<bool> load_value(const Source& source, int64_t revision, const Found& found, KeyValuePtr* kv) {
  *kv = source.cache.get(found.id);
  if (*kv != nullptr) return true;
  TRY_ASSIGN(const bool there,
             source.rows.load(revision, {&found.id, 1}, false, [&](size_t, const store::RowView& row) {
               *kv = make_key_value(row);
               return true;
             }));
  if (there && found.newest) source.cache.put(found.id, *kv, true);
  return there;
}

Result<bool> execute_range(const Source& source, int64_t revision, const RangeRequest& request, Count count,
                           ReadBudget& budget, RangeResponse* response) {
  if (!RangeRequest::SortOrder_IsValid(request.sort_order()) ||
      !RangeRequest::SortTarget_IsValid(request.sort_target())) {
    return fail(Code::kInvalidArgument, kErrorSortOption);
  }
  const int64_t limit = request.limit();
  const bool by_value = request.sort_target() == RangeRequest::VALUE;
  const bool answer_from_index = request.keys_only() && !by_value;

  TRY(check_key_count(source.index, revision, request, budget));
  Collected collected;
  if (!collect(source.index, revision, request, count, answer_from_index, budget, &collected)) return false;
  TRY(budget.check());
  response->set_count(collected.count);
  if (request.count_only()) return true;

  std::vector<Item>& items = collected.items;
  if (has_filters(request) || answer_from_index || request.sort_target() == RangeRequest::VERSION ||
      request.sort_target() == RangeRequest::CREATE) {
    TRY_ASSIGN(const bool there, complete_heads(source, revision, budget, &items));
    if (!there) return false;
  }
  std::erase_if(items, [&request](const Item& item) { return is_filtered_out(request, item.found); });
  sort_items(request, &items);
  response->set_more(limit > 0 && static_cast<int64_t>(items.size()) > limit);
  if (response->more() && !by_value) items.resize(static_cast<size_t>(limit));

  if (by_value) return fill_sorted_by_value(source, revision, request, items, budget, response);
  if (!answer_from_index) return fill_values(source, revision, items, budget, response);
  TRY(fill_keys(collected, budget, response));
  return true;
}

}  // namespace mvcc
