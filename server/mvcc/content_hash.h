// The 64-bit hash behind Mvcc::content_hash(). Its result is stored and compared between members, so it is the same on
// every machine and its definition is part of the format: changing it needs a new format version.
#pragma once

#include <cstdint>
#include <string_view>

#include "mvcc/event.h"

namespace mvcc {

// Of bytes of any length; good enough to spread keys over a table too. Not for hostile input where collisions cost.
uint64_t hash_bytes(std::string_view bytes, uint64_t seed);

// Declared in mvcc.h too, for users; never 0, which stands for "not known" in the index.
uint64_t content_hash_of(std::string_view key, std::string_view value, int64_t create_revision, int64_t mod_revision,
                         int64_t version, int64_t lease);

// The share of the stored users and roles in store::Meta::content_hash. 0 without any, as in format 1.
inline uint64_t auth_hash_of(std::string_view stored) { return stored.empty() ? 0 : hash_bytes(stored, 0); }

// The share of one row of the client table.
inline uint64_t client_hash_of(int64_t id, std::string_view state) {
  return hash_bytes(state, static_cast<uint64_t>(id));
}

}  // namespace mvcc
