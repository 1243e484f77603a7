#include "ctl/transfer/page_size.h"

#include <algorithm>

namespace ctl {
namespace {

constexpr std::size_t kPageBytes = 4 << 20;
constexpr std::int64_t kPageKeysMax = 8192;

bool may_be_too_large(const conclave::Error& error) {
  return error.code == conclave::Code::kResourceExhausted || error.code == conclave::Code::kDeadlineExceeded;
}

}  // namespace

conclave::Result<conclave::RangeResult> PageSize::read_page(const Read& read) {
  auto page = read(limit_);
  while (!page && limit_ > 1 && may_be_too_large(page.error())) {
    limit_ = std::max<std::int64_t>(1, limit_ / 32);
    page = read(limit_);
  }
  if (!page) return page;
  std::size_t bytes = 0;
  for (const conclave::KeyValue& kv : page->kvs) bytes += kv.key.size() + kv.value.size();
  const auto fitting = static_cast<std::int64_t>(kPageBytes * page->kvs.size() / std::max<std::size_t>(bytes, 1));
  limit_ = std::clamp<std::int64_t>(fitting, 1, std::min(4 * limit_, kPageKeysMax));
  return page;
}

}  // namespace ctl
