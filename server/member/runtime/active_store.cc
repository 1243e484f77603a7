#include "member/runtime/active_store.h"

#include <utility>

namespace member {
namespace {

class PinnedReader final : public mvcc::Reader {
 public:
  explicit PinnedReader(std::shared_ptr<IndexedStore> store)
      : store_(std::move(store)), reader_(store_->mvcc->reader()) {}

  const mvcc::Published& at() const override { return reader_->at(); }
  Status read(const etcdserverpb::RangeRequest& request, mvcc::Count count, mvcc::ReadBudget& budget,
              etcdserverpb::RangeResponse* response) override {
    return reader_->read(request, count, budget, response);
  }
  Result<mvcc::KeyValuePtr> get(std::string_view key, int64_t revision) override { return reader_->get(key, revision); }
  mvcc::KeyValuePtr cached(std::string_view key) override { return reader_->cached(key); }
  std::optional<mvcc::Skipped> next_skipped(int64_t revision) const override { return reader_->next_skipped(revision); }
  Status history(int64_t from, int64_t to, const std::function<bool(std::string_view key)>& wanted,
                 const std::function<bool(mvcc::EventBatch)>& visit) override {
    return reader_->history(from, to, wanted, visit);
  }

 private:
  const std::shared_ptr<IndexedStore> store_;
  const std::unique_ptr<mvcc::Reader> reader_;
};

}  // namespace

Result<std::shared_ptr<IndexedStore>> IndexedStore::load(std::shared_ptr<store::Store> store, const Options& options,
                                                         lease::Table& leases) {
  auto loaded = std::make_shared<IndexedStore>();
  loaded->store = std::move(store);
  TRY_ASSIGN(const auto rows, loaded->store->load_leases());
  leases.load(rows);
  const auto attach = [&leases](std::string_view key, int64_t lease) { leases.attach(lease, key); };
  const mvcc::Options mvcc_options{.cache_bytes = options.cache_bytes / 3, .load_threads = options.index_load_threads};
  TRY_ASSIGN(loaded->mvcc, mvcc::Mvcc::open(*loaded->store, mvcc_options, attach));
  leases.commit();
  return loaded;
}

std::shared_ptr<IndexedStore> ActiveStore::replace(std::shared_ptr<IndexedStore> next) {
  MutexLock lock(mutex_);
  return std::exchange(current_, std::move(next));
}

std::shared_ptr<IndexedStore> ActiveStore::current() const {
  MutexLock lock(mutex_);
  return current_;
}

std::shared_ptr<store::Store> ActiveStore::store() const {
  MutexLock lock(mutex_);
  return {current_, current_->store.get()};
}

mvcc::Published ActiveStore::published() const {
  MutexLock lock(mutex_);
  return current_->mvcc->published();
}

std::unique_ptr<mvcc::Reader> ActiveStore::reader() { return std::make_unique<PinnedReader>(current()); }

}  // namespace member
