#include "once/client.h"

#include <algorithm>
#include <utility>

namespace once {
namespace {

using conclavepb::StoredResult;

int64_t bytes_of(const StoredResult& result) { return kResultBaseBytes + std::ssize(result.response()); }

}  // namespace

Client::Client(conclavepb::StoredClient stored) : stored_(std::move(stored)) {
  for (const StoredResult& result : stored_.results()) bytes_ += bytes_of(result);
}

int Client::position_of(uint64_t sequence, int among_first) const {
  const auto first = stored_.results().begin();
  const auto is_lower = [sequence](const StoredResult& result) { return result.sequence() < sequence; };
  return static_cast<int>(std::partition_point(first, first + among_first, is_lower) - first);
}

const StoredResult* Client::result(uint64_t sequence) const {
  const int position = position_of(sequence, stored_.results_size());
  const bool found = position < stored_.results_size() && stored_.results(position).sequence() == sequence;
  return found ? &stored_.results(position) : nullptr;
}

void Client::advance(const conclavepb::WriteIdentity& identity, uint64_t index) {
  stored_.set_used_index(index);
  if (identity.floor() > stored_.floor()) {
    stored_.set_floor(identity.floor());
    const int finished = position_of(identity.floor(), stored_.results_size());
    for (int i = 0; i < finished; ++i) bytes_ -= bytes_of(stored_.results(i));
    stored_.mutable_results()->DeleteSubrange(0, finished);
  }
  const int known = stored_.results_size();
  for (const uint64_t sequence : identity.abandoned()) {
    const int position = position_of(sequence, known);
    const bool used = position < known && stored_.results(position).sequence() == sequence;
    if (!used && sequence >= stored_.floor()) append(sequence, 0, {});
  }
  merge_from(known);
}

void Client::record(uint64_t sequence, uint32_t checksum, std::string response) {
  append(sequence, checksum, std::move(response));
  merge_from(stored_.results_size() - 1);
}

void Client::append(uint64_t sequence, uint32_t checksum, std::string response) {
  StoredResult& result = *stored_.add_results();
  result.set_sequence(sequence);
  result.set_checksum(checksum);
  if (!response.empty()) result.set_response(std::move(response));
  bytes_ += bytes_of(result);
}

void Client::merge_from(int position) {
  auto& results = *stored_.mutable_results();
  if (position == 0 || position == results.size() || results[position - 1].sequence() < results[position].sequence()) {
    return;
  }
  const auto first = results.pointer_begin();
  std::inplace_merge(first, first + position, first + results.size(),
                     [](const StoredResult* a, const StoredResult* b) { return a->sequence() < b->sequence(); });
}

}  // namespace once
