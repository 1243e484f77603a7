#include "apply/view.h"

#include <string>

namespace apply {
namespace {

constexpr int64_t kHeadsPerPage = 256;

}  // namespace

Result<mvcc::KeyValuePtr> View::get(std::string_view key) {
  TRY_ASSIGN(mvcc::KeyValuePtr kv, load(key));
  budget_.read(mvcc::ReadBudget::kStoreRowBytes + (kv ? std::ssize(kv->value) : 0));
  TRY(budget_.check());
  return kv;
}

Status WriterView::heads(std::string_view key, std::string_view end, const Visit& visit) {
  writer_.heads(key, end, [&](const Head& head) {
    budget().read(mvcc::ReadBudget::kIndexEntryBytes);
    return visit(head);
  });
  return budget().check();
}

Status ReaderView::heads(std::string_view key, std::string_view end, const Visit& visit) {
  etcdserverpb::RangeRequest page;
  page.set_key(std::string(key));
  page.set_range_end(std::string(end));
  page.set_keys_only(true);
  page.set_limit(kHeadsPerPage);
  while (true) {
    etcdserverpb::RangeResponse found;
    const int64_t held_before = budget().held_bytes();
    TRY(reader_.read(page, mvcc::Count::kUpToLimit, budget(), &found));
    budget().release(budget().held_bytes() - held_before);
    for (const auto& kv : found.kvs()) {
      if (!visit({kv.key(), kv.create_revision(), kv.mod_revision(), kv.version(), kv.lease()})) return {};
    }
    if (!found.more()) return {};
    page.set_key(found.kvs().rbegin()->key() + '\0');
  }
}

}  // namespace apply
