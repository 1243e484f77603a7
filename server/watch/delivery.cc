#include "watch/delivery.h"

#include <algorithm>
#include <iterator>

#include "base/check.h"

namespace watch {

size_t batch_bytes(const mvcc::EventBatch& batch) {
  size_t bytes = sizeof(mvcc::EventBatch);
  for (const auto& event : batch.events) bytes += event_bytes(event);
  return bytes;
}

void Delivery::count(const mvcc::Event& event) {
  const int64_t revision = event.kv->mod_revision;
  CHECK(revision >= last, revision, last);
  if (size_++ == 0) first = revision;
  if (revision != last) in_last_revision_ = bytes_in_last_revision_ = 0;
  ++in_last_revision_;
  bytes_in_last_revision_ += event_bytes(event);
  last = revision;
  if (shared_batch_ == nullptr) bytes += event_bytes(event);
  (event.is_delete ? has_delete_ : has_put_) = true;
}

void Delivery::add(const BatchPtr& batch, size_t index, size_t bytes_of_batch) {
  CHECK(takes_later_revisions() || batch == shared_batch_, batch->revision, last);
  const size_t offset = size_ - copied_.size();
  const bool copies = batch->revision != last || (in_last_revision_ < kCopiedPerRevisionMax &&
                                                  bytes_in_last_revision_ < kCopiedBytesPerRevisionMax);
  count(batch->events[index]);
  if (copies) return copied_.push_back(batch->events[index]);
  if (shared_batch_ == nullptr) {
    shared_batch_ = batch;
    bytes += bytes_of_batch;  // it keeps all of them in memory
  }
  const bool continues = !runs_.empty() && index - runs_.back().index == offset - runs_.back().offset;
  if (!continues) runs_.push_back({offset, index});
}

const mvcc::Event& Delivery::at(size_t position) const {
  if (position < copied_.size()) return copied_[position];
  const size_t offset = position - copied_.size();
  const auto begun = [offset](const Run& run) { return run.offset <= offset; };
  const Run& run = *std::prev(std::partition_point(runs_.begin(), runs_.end(), begun));
  return shared_batch_->events[run.index + offset - run.offset];
}

std::shared_ptr<Delivery> Delivery::from(int64_t revision) const {
  auto part = std::make_shared<Delivery>();
  size_t bytes_left_out = 0;
  for (size_t position = 0; position < size_; ++position) {
    const mvcc::Event& event = at(position);
    if (event.kv->mod_revision < revision) {
      bytes_left_out += event_bytes(event);
      continue;
    }
    part->count(event);
    if (position < copied_.size()) part->copied_.push_back(event);
  }
  part->shared_batch_ = shared_batch_;
  part->runs_ = runs_;
  part->bytes = bytes - bytes_left_out;
  return part;
}

}  // namespace watch
