// One immutable state of the keys below a prefix, with the indexes that blocking queries compare.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "conclave/informer.h"
#include "gateway/view/catalog.h"

namespace gateway {

class KeyTable {
 public:
  using Snapshot = conclave::InformerSnapshot<std::string>;
  struct Entry {
    std::string key;
    std::shared_ptr<const Snapshot::Object> stored;  // null: deleted
    Index index = 0;
  };

  KeyTable(const Snapshot& snapshot, const KeyTable* previous);

  // `key` itself, or with `recursive` all keys that begin with it.
  std::span<const Entry> find(const std::string& key, bool recursive) const;
  Index index_of(const std::string& key, bool recursive) const;
  std::uint64_t resets() const { return resets_; }

 private:
  std::vector<Entry> entries_;  // by key
  std::uint64_t resets_;
  Index index_;
  Index deletions_known_from_;
};

}  // namespace gateway
