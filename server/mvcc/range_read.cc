#include "mvcc/range_read.h"

#include <algorithm>

#include "base/check.h"

namespace mvcc {
namespace {

constexpr int64_t kPageBytes = int64_t{256} * 1024;  // what a page aims at
constexpr int64_t kPageGrowth = 4;                   // in keys, from one page to the next, at most
constexpr int64_t kKeyValueBytes = 16;               // an encoded key-value without its key and value, roughly
constexpr int64_t kBlockKeys =
    int64_t{16} * 1024;  // listed at once: some milliseconds, and less than a megabyte of keys

constexpr int64_t kPageBytesMax = int64_t{4} << 20;  // unless the page has one key

// The first key that is larger.
std::string after(std::string_view key) { return std::string(key) + '\0'; }

// A page that turns out to be too large is read again with a smaller limit.
Status read_bounded_page(Reader& reader, Count count, etcdserverpb::RangeRequest& page,
                         etcdserverpb::RangeResponse* part) {
  while (true) {
    ReadBudget budget(page.limit() > 1 ? kPageBytesMax : ReadBudget::kUnlimited, ReadBudget::kUnlimited);
    Status read = reader.read(page, count, budget, part);
    if (!budget.exceeded()) return read;
    page.set_limit(std::max<int64_t>(page.limit() / kPageGrowth, 1));
  }
}

}  // namespace

bool RangeRead::in_key_order() const {
  const bool by_key = request_->sort_target() == Request::KEY && request_->sort_order() != Request::DESCEND;
  const bool filtered = request_->min_mod_revision() != 0 || request_->max_mod_revision() != 0 ||
                        request_->min_create_revision() != 0 || request_->max_create_revision() != 0;
  return by_key && !filtered;
}

bool RangeRead::in_one_piece() const { return request_->sort_target() == Request::VALUE && !request_->count_only(); }

void RangeRead::restart() {
  begun_ = false;
  std::string().swap(keys_);  // the next attempt may be far off
  std::vector<size_t>().swap(ends_);
}

Result<bool> RangeRead::next(mvcc::Reader& reader, int keys_max, Response* part) {
  CHECK(keys_max > 0);
  if (!begun_) return begin(reader, keys_max, part);
  TRY(in_key_order() ? read_page(reader, keys_max, part) : read_one_by_one(reader, part));
  return took(part);
}

Result<bool> RangeRead::begin(mvcc::Reader& reader, int keys_max, Response* part) {
  Request list = *request_;
  if (in_key_order()) {
    const int64_t keys = request_->keys_only() ? kBlockKeys : keys_max;
    if (list.limit() <= 0 || list.limit() > keys) list.set_limit(keys);
  } else if (!request_->count_only() && !in_one_piece()) {
    list.set_keys_only(true);
  }
  const bool is_answer = list.keys_only() == request_->keys_only();
  Response listed;
  Response& read = is_answer ? *part : listed;
  ReadBudget budget(in_one_piece() ? one_piece_bytes_max_ : ReadBudget::kUnlimited, ReadBudget::kUnlimited);
  TRY(in_key_order() ? read_bounded_page(reader, Count::kExact, list, &read)
                     : reader.read(list, Count::kExact, budget, &read));
  begun(reader, read);
  part->mutable_header()->set_revision(reader.at().revision);
  if (is_answer) return took(part);
  set_keys(listed);
  TRY(read_one_by_one(reader, part));
  return took(part);
}

void RangeRead::begun(const mvcc::Reader& reader, const Response& read) {
  begun_ = true;
  revision_ = request_->revision() > 0 ? request_->revision() : reader.at().revision;
  count_ = read.count();
  more_ = read.more();
  left_ = read.kvs_size();
  keys_.clear();
  ends_.clear();
  at_ = 0;
  if (!in_key_order() || request_->count_only()) return;
  left_ = request_->limit() > 0 ? std::min(request_->limit(), count_) : count_;
  more_ = left_ < count_;
  if (read.kvs_size() < left_) note_page(read);
}

// What the whole answer ends with goes into its last piece.
Result<bool> RangeRead::took(Response* part) {
  part->clear_count();
  part->clear_more();
  left_ -= part->kvs_size();
  CHECK(left_ >= 0, left_);
  if (left_ > 0) return false;
  part->set_count(count_);
  part->set_more(more_);
  return true;
}

Status RangeRead::read_page(mvcc::Reader& reader, int keys_max, Response* part) {
  int64_t keys = kBlockKeys;
  if (!request_->keys_only()) {
    const int64_t each = std::max<int64_t>(page_bytes_ / page_keys_, 1);
    keys = std::clamp<int64_t>(kPageBytes / each, 1, std::min<int64_t>(page_keys_ * kPageGrowth, keys_max));
  }
  Request page;
  page.set_key(after_);
  page.set_range_end(request_->range_end());
  page.set_keys_only(request_->keys_only());
  page.set_revision(revision_);
  page.set_limit(std::min(keys, left_));
  TRY(read_bounded_page(reader, Count::kUpToLimit, page, part));
  CHECK(part->kvs_size() == page.limit(), "the keys of a revision do not change", part->kvs_size(), page.limit());
  note_page(*part);
  return {};
}

void RangeRead::note_page(const Response& page) {
  after_ = after(page.kvs().rbegin()->key());
  page_keys_ = page.kvs_size();
  page_bytes_ = 0;
  for (const mvccpb::KeyValue& kv : page.kvs())
    page_bytes_ += std::ssize(kv.key()) + std::ssize(kv.value()) + kKeyValueBytes;
}

Status RangeRead::read_one_by_one(mvcc::Reader& reader, Response* part) {
  for (int64_t bytes = 0; at_ < ends_.size() && bytes < kPageBytes; ++at_) {
    TRY_ASSIGN(const mvcc::KeyValuePtr found, reader.get(key(at_), revision_));
    CHECK(found != nullptr, "the keys of a revision do not change", key(at_));
    mvccpb::KeyValue& kv = *part->add_kvs();
    kv.set_key(found->key);
    kv.set_value(found->value);
    kv.set_create_revision(found->create_revision);
    kv.set_mod_revision(found->mod_revision);
    kv.set_version(found->version);
    kv.set_lease(found->lease);
    bytes += static_cast<int64_t>(found->key.size() + found->value.size());
  }
  return {};
}

void RangeRead::set_keys(const Response& listed) {
  keys_.clear();
  ends_.clear();
  at_ = 0;
  for (const auto& kv : listed.kvs()) {
    keys_ += kv.key();
    ends_.push_back(keys_.size());
  }
}

std::string_view RangeRead::key(size_t i) const {
  const size_t begin = i == 0 ? 0 : ends_[i - 1];
  return std::string_view(keys_).substr(begin, ends_[i] - begin);
}

}  // namespace mvcc
