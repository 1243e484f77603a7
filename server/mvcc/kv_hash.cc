#include "mvcc/kv_hash.h"

#include <algorithm>

#include "mvcc/content_hash.h"

namespace mvcc {
namespace {

constexpr int64_t kRowsPerPiece = 4'000;
constexpr size_t kBytesPerPiece = 1 << 20;
constexpr uint64_t kEmpty = 1;  // no hash is 0: in JSON that would be none

uint64_t hash_of(const mvccpb::KeyValue& kv) {
  return content_hash_of(kv.key(), kv.value(), kv.create_revision(), kv.mod_revision(), kv.version(), kv.lease());
}

}  // namespace

void KvHash::add(uint64_t number) {
  hash_ = hash_bytes({reinterpret_cast<const char*>(&number), sizeof number}, hash_);
}

Status KvHash::begin(Reader& reader) {
  const Published& at = reader.at();
  if (asked_ > 0 && asked_ < at.compacted) return fail(compacted_error());
  if (asked_ > at.revision) return fail(Code::kOutOfRange, kErrorFutureRevision);
  begun_ = true;
  hash_ = kEmpty;
  compacted_ = at.compacted;
  revision_ = asked_ > 0 ? asked_ : at.revision;
  next_ = std::max<int64_t>(compacted_, 1) + 1;  // nothing was ever written at 1
  live_.reset();
  if (compacted_ <= 1) return {};
  auto all = std::make_shared<etcdserverpb::RangeRequest>();
  all->set_key(std::string(1, '\0'));
  all->set_range_end(std::string(1, '\0'));
  all->set_revision(compacted_);
  live_.emplace(std::move(all));
  return {};
}

Result<bool> KvHash::next(Reader& reader) {
  if (!begun_) TRY(begin(reader));
  const Status read = live_ ? read_live(reader) : read_history(reader);
  if (!read) {
    if (read.error().cause != Cause::kCompacted || restarts_++ >= kRestartsMax) return ::fail(read.error());
    begun_ = false;  // what is compacted now begin() will see
    return false;
  }
  latest_ = reader.at().revision;
  return !live_ && next_ > revision_;
}

Status KvHash::read_live(Reader& reader) {
  etcdserverpb::RangeResponse page;
  TRY_ASSIGN(const bool last, live_->next(reader, kRowsPerPiece, &page));
  for (const mvccpb::KeyValue& kv : page.kvs()) add(hash_of(kv));
  if (last) live_.reset();
  return {};
}

Status KvHash::read_history(Reader& reader) {
  int64_t rows = 0;
  size_t bytes = 0;
  int64_t next = revision_ + 1;
  const auto wanted = [](std::string_view) { return true; };
  TRY(reader.history(next_, revision_, wanted, [&](const EventBatch& batch) {
    add(static_cast<uint64_t>(batch.revision));
    for (const Event& event : batch.events) {
      add(content_hash_of(*event.kv));
      bytes += event.kv->key.size() + event.kv->value.size();
    }
    rows += static_cast<int64_t>(batch.events.size());
    const bool enough = rows >= kRowsPerPiece || bytes >= kBytesPerPiece;
    if (enough) next = batch.revision + 1;
    return !enough;
  }));
  next_ = next;
  return {};
}

}  // namespace mvcc
