#include "gateway/http/body_cache.h"

#include "gateway/support/text.h"
#include "serve/mutex_lock.h"

namespace gateway {
namespace {

constexpr std::size_t kCachedBytesMax = std::size_t{64} << 20U;
constexpr std::size_t kLiveBytesMax = std::size_t{256} << 20U;

std::size_t entry_bytes(const std::string& key, const std::string& body) {
  constexpr std::size_t kOverhead = 256;
  return key.size() + body.size() + kOverhead;
}

}  // namespace

BodyCache::Body BodyCache::find(const std::string& key, Index index) {
  const serve::MutexLock lock(mutex_);
  const auto found = entries_.find(key);
  if (found == entries_.end() || found->second.first > index) return nullptr;
  if (found->second.first == index) return found->second.second;
  cached_bytes_ -= entry_bytes(key, *found->second.second);
  entries_.erase(found);
  return nullptr;
}

BodyCache::Body BodyCache::store(const std::string& key, Index index, std::string text) {
  const std::size_t bytes = entry_bytes(key, text);
  const serve::MutexLock lock(mutex_);
  if (cached_bytes_ + bytes > kCachedBytesMax) {
    entries_.clear();
    cached_bytes_ = 0;
  }
  Body body = track(std::move(text));
  if (entries_.try_emplace(key, index, body).second) cached_bytes_ += bytes;
  return body;
}

BodyCache::Body BodyCache::track(std::string text) {
  constexpr std::size_t kAlwaysAdmittedBytes = 16 << 10;  // the connection limit bounds these
  if (live_bytes_ > kLiveBytesMax && text.size() > kAlwaysAdmittedBytes)
    refuse(Code::kResourceExhausted, "too many large responses are in flight; try again later");
  live_bytes_ += text.size();
  return {new std::string(std::move(text)), [this](const std::string* body) {
            live_bytes_ -= body->size();
            delete body;
          }};
}

}  // namespace gateway
