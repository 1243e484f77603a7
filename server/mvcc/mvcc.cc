#include "mvcc/mvcc.h"

#include <utility>

#include "mvcc/content_hash.h"
#include "mvcc/index_loader.h"
#include "mvcc/parts.h"

namespace mvcc {
namespace {

class StoredMvcc final : public Mvcc {
 public:
  StoredMvcc(store::Store& store, const Options& options, uint64_t content_hash)
      : parts_(store, options.cache_bytes),
        writer_(parts_, options, content_hash),
        compactor_(parts_, options, store.meta().compaction_finished) {}

  Status load(const Options& options, const std::function<void(std::string_view key, int64_t lease)>& on_key) {
    const store::Meta& meta = parts_.store.meta();
    {
      MutexLock lock(parts_.mutex);
      parts_.step = {meta.revision, meta.compacted, meta.applied_index, meta.applied_term};
    }
    IndexLoader loader(parts_.store, options, parts_.index);
    TRY_ASSIGN(repairs_, loader.load());
    {
      MutexLock lock(parts_.mutex);
      parts_.skipped = loader.skipped();
    }
    if (!on_key || !loader.saw_leases()) return {};
    parts_.index.each({.from = {}, .to = {}, .single = false, .unbounded = true}, [&](const KeyIndex::Entry& entry) {
      if (entry.alive() && entry.lease() != 0) on_key(entry.key(), entry.lease());
      return true;
    });
    return {};
  }

  Published published() const override { return parts_.published(); }
  std::unique_ptr<Reader> reader() override { return make_reader(parts_); }
  int64_t key_count() const override { return parts_.index.live_published(); }

  Writer& begin(store::WriteTxn& txn) override {
    compactor_.accept();
    writer_.begin(txn);
    return writer_;
  }
  void publish(const Published& step) override {
    writer_.publish(step);
    compactor_.accept();
  }
  void rollback() override {
    compactor_.undo();
    writer_.rollback();
  }
  Result<bool> compact_step(store::WriteTxn& txn, int rows_max, const TimeIsUp& time_is_up) override {
    return compactor_.step(txn, parts_.published().compacted, rows_max, time_is_up);
  }
  Result<bool> repair_hashes(const TimeIsUp& time_is_up) override {
    return repairs_.step(parts_.store, parts_.index, time_is_up);
  }
  uint64_t content_hash() const override { return writer_.content_hash(); }

 private:
  Parts parts_;
  StagingWriter writer_;
  Compactor compactor_;
  HashRepairs repairs_;
};

// The stored content hash also covers users, roles and clients, whose shares `apply` adds at every commit.
Result<uint64_t> stored_hash_of_keys(store::Store& store) {
  uint64_t hash = store.meta().content_hash - auth_hash_of(store.meta().auth.view());
  TRY_ASSIGN(const auto clients, store.load_clients());
  for (const store::ClientRow& client : clients) hash -= client_hash_of(client.id, client.state);
  return hash;
}

}  // namespace

Result<std::unique_ptr<Mvcc>> Mvcc::open(store::Store& store, const Options& options,
                                         const std::function<void(std::string_view key, int64_t lease)>& on_key) {
  TRY_ASSIGN(const uint64_t content_hash, stored_hash_of_keys(store));
  auto mvcc = std::make_unique<StoredMvcc>(store, options, content_hash);
  TRY(mvcc->load(options, on_key));
  return mvcc;
}

}  // namespace mvcc
