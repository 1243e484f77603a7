// Packs lists for Python, which unpacks one buffer much faster than it reads structs through cffi.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "conclave_c/kv.h"

namespace conclave::python {

inline std::string_view view(conclave_str text) { return {text.data, text.size}; }

// A row is seven native int64_t in `table`: where its key begins, its value begins and its value ends in `bytes`, and
// four numbers.
struct Rows {
  using Numbers = std::array<std::int64_t, 4>;

  void add(const Numbers& numbers, std::string_view key = {}, std::string_view value = {}) {
    const auto begin = std::ssize(bytes);
    bytes.append(key).append(value);
    const std::array<std::int64_t, 3> offsets{begin, begin + std::ssize(key), std::ssize(bytes)};
    table.append(reinterpret_cast<const char*>(offsets.data()), sizeof offsets);
    table.append(reinterpret_cast<const char*>(numbers.data()), sizeof numbers);
  }
  void add_key(const conclave_key_value& kv) {
    add({kv.create_revision, kv.mod_revision, kv.version, kv.lease}, view(kv.key), view(kv.value));
  }
  std::size_t size() const { return table.size() + bytes.size(); }

  std::string table;
  std::string bytes;
};

}  // namespace conclave::python
