// A large range read page by page, each of some 256 KiB: RangeRead with the size of its pages looked after.
#pragma once

#include <algorithm>
#include <memory>
#include <utility>

#include "member/member.h"
#include "mvcc/range_read.h"
#include "rpc/header.h"

namespace rpc {

// About the size of a first page, and of the largest response that is built on an I/O thread.
inline constexpr int64_t kSmallReadBytes = 256 * 1024;

class RangePages {
 public:
  RangePages(const member::Member& member, const HeaderSource& header,
             std::shared_ptr<const etcdserverpb::RangeRequest> request)
      : member_(member), header_(header), read_(std::move(request), member.options().response_bytes_max) {}

  // As RangeRead::next(), with the whole header in the first page.
  Result<bool> next(mvcc::Reader& reader, etcdserverpb::RangeResponse* part) {
    if (keys_max_ == 0) {  // the first page: like the average key
      const member::Member::State state = member_.state();
      const int64_t each = state.store.size_bytes / std::max<int64_t>(state.keys, 1);
      keys_max_ = static_cast<int>(std::clamp<int64_t>(kSmallReadBytes / std::max<int64_t>(each, 1), 1, kPageKeysMax));
      is_store_small_ = state.store.size_bytes <= kSmallStoreBytes;
    }
    TRY_ASSIGN(const bool last, read_.next(reader, keys_max_, part));
    if (part->has_header()) {
      header_.fill(part->mutable_header());
      keys_max_ = is_store_small_ ? kSmallStorePageKeysMax : kPageKeysMax;
    }
    return last;
  }
  void restart() {
    read_.restart();
    keys_max_ = 0;
  }
  bool in_one_piece() const { return read_.in_one_piece(); }

 private:
  // Keys whose values one page may have when nothing more is known than that each is below the limit of a request; more
  // when the store as a whole is not much larger than that.
  static constexpr int kPageKeysMax = 64;
  static constexpr int kSmallStorePageKeysMax = 4096;
  static constexpr int64_t kSmallStoreBytes = 64LL << 20;

  const member::Member& member_;
  const HeaderSource& header_;
  mvcc::RangeRead read_;
  int keys_max_ = 0;
  bool is_store_small_ = false;
};

}  // namespace rpc
