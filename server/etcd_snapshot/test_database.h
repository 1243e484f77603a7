// Builds small etcd databases in memory, and checks what the converter makes of any file.
#pragma once

#include <bit>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "auth/state.h"
#include "base/check.h"
#include "base/memory_disk.h"
#include "etcd_snapshot/converter.h"
#include "mvcc/content_hash.h"

namespace etcd_snapshot::test {

inline constexpr size_t kPageBytes = 256;

template <class Integer>
void overwrite(Bytes& file, size_t offset, Integer value) {
  Bytes bytes;
  append_integer(bytes, value);
  file.replace(offset, bytes.size(), bytes);
}

inline Bytes big_endian(int64_t value) {
  Bytes bytes;
  append_integer(bytes, std::byteswap(static_cast<uint64_t>(value)));
  return bytes;
}

inline Bytes revision_key(int64_t main, int64_t sub = 0) { return big_endian(main) + "_" + big_endian(sub); }

// Protobuf fields whose value or length is below 128.
inline Bytes field(int number, int value) { return {static_cast<char>(number << 3), static_cast<char>(value)}; }
inline Bytes field(int number, const Bytes& value) {
  return Bytes{static_cast<char>(number << 3 | 2), static_cast<char>(value.size())} + value;
}

inline Bytes page_header(uint64_t page, uint16_t flags, size_t count) {
  Bytes header(kPageHeaderBytes, '\0');
  overwrite(header, 0, page);
  overwrite(header, 8, flags);
  overwrite(header, 10, static_cast<uint16_t>(count));
  return header;
}

// Corrects the checksums of both meta pages.
inline void seal(Bytes& file) {
  for (const size_t meta : {kPageHeaderBytes, kPageBytes + kPageHeaderBytes}) {
    overwrite(file, meta + kMetaHashedBytes, meta_checksum(std::string_view(file).substr(meta)));
  }
}

// Writes both meta pages over the first two pages of `file`.
inline void write_meta(Bytes& file, uint64_t root) {
  for (const size_t page : {size_t{0}, size_t{1}}) {
    const size_t meta = page * kPageBytes + kPageHeaderBytes;
    overwrite(file, meta, kBoltMagic);
    overwrite(file, meta + 4, kBoltVersion);
    overwrite(file, meta + 8, static_cast<uint32_t>(kPageBytes));
    overwrite(file, meta + 16, root);
    overwrite(file, meta + 40, uint64_t{file.size() / kPageBytes});
  }
  seal(file);
}

class Database {
 public:
  using Entries = std::map<Bytes, Bytes>;
  std::map<Bytes, Entries> buckets = {{"key", {}}, {"meta", {}}};

  void put(mvcc::Revision at, const Bytes& key, const Bytes& value, int64_t lease = 0) {
    mvccpb::KeyValue& kv = live_[key];
    kv.set_key(key);
    kv.set_value(value);
    kv.set_lease(lease);
    kv.set_version(kv.version() + 1);
    kv.set_mod_revision(at.main);
    if (kv.version() == 1) kv.set_create_revision(at.main);
    buckets["key"][revision_key(at.main, at.sub)] = kv.SerializeAsString();
  }
  void erase(mvcc::Revision at, const Bytes& key) {
    live_.erase(key);
    buckets["key"][revision_key(at.main, at.sub) + "t"] = field(1, key);
  }

  // A bucket of up to two entries is inline. A larger one is a branch page that follows its leaves of two entries each.
  Bytes file() const {
    Bytes pages(2 * kPageBytes, '\0');
    Entries root;
    for (const auto& [name, entries] : buckets) {
      Bytes& bucket = root[name] = Bytes(kBucketHeaderBytes, '\0');
      if (entries.size() <= 2) {
        bucket += leaf(entries, 0);
      } else {
        overwrite(bucket, 0, append_tree(pages, entries));
      }
    }
    const uint64_t root_page = append_page(pages, leaf(root, kBucketElement));
    write_meta(pages, root_page);
    return pages;
  }

  static uint64_t append_page(Bytes& pages, Bytes page) {
    const uint64_t number = pages.size() / kPageBytes;
    const size_t overflow = (page.size() - 1) / kPageBytes;
    overwrite(page, 0, number);
    overwrite(page, 12, static_cast<uint32_t>(overflow));
    page.resize((overflow + 1) * kPageBytes);
    pages += page;
    return number;
  }

  // Without keys, which a complete traversal does not need.
  static Bytes branch(const std::vector<uint64_t>& children) {
    Bytes page = page_header(0, kBranchPage, children.size());
    for (const uint64_t child : children) {
      append_integer(page, uint64_t{0});
      append_integer(page, child);
    }
    return page;
  }

 private:
  static Bytes leaf(const Entries& entries, uint32_t flags) {
    Bytes page = page_header(0, kLeafPage, entries.size());
    Bytes data;
    for (const auto& [key, value] : entries) {
      const size_t position = kPageHeaderBytes + entries.size() * kElementBytes + data.size() - page.size();
      for (const size_t number : {size_t{flags}, position, key.size(), value.size()}) {
        append_integer(page, static_cast<uint32_t>(number));
      }
      data += key + value;
    }
    return page + data;
  }

  static uint64_t append_tree(Bytes& pages, Entries entries) {
    std::vector<uint64_t> children;
    while (!entries.empty()) {
      Entries pair;
      while (!entries.empty() && pair.size() < 2) pair.insert(entries.extract(entries.begin()));
      children.push_back(append_page(pages, leaf(pair, 0)));
    }
    return append_page(pages, branch(children));
  }

  std::map<Bytes, mvccpb::KeyValue> live_;
};

// Has every kind of record, an inline bucket, a branch page and overflow pages.
inline Database sample_database() {
  Database database;
  database.put({2, 0}, "a", "1");
  database.put({3, 0}, "c", Bytes(600, 'x'), 7);
  database.put({3, 1}, "b", "");
  database.put({4, 0}, "a", "2");
  database.erase({5, 0}, "b");
  database.buckets["meta"] = {{"finishedCompactRev", revision_key(2)}, {"storageVersion", "3.7.0"}};
  database.buckets["lease"][big_endian(7)] = field(1, 7) + field(2, 100) + field(3, 40);
  database.buckets["alarm"][field(1, 9) + field(2, 1)] = "";
  database.buckets["auth"] = {{"authEnabled", "\1"}, {"authRevision", big_endian(6)}};
  database.buckets["authUsers"]["root"] =
      field(1, "root") + field(2, "$2a$04$" + Bytes(53, 'h')) + field(3, "root") + field(3, "app");
  database.buckets["authRoles"]["app"] = field(1, "app") + field(2, field(1, 1) + field(2, "a") + field(3, "b"));
  return database;
}

struct Converted {
  Summary summary;
  snapshot::Manifest manifest;
  std::vector<snapshot::Lease> leases;
  std::vector<store::Row> rows;
};

// A file that open() accepts must convert completely, to a state that a member can load.
inline Result<Converted> convert(const Bytes& file, bool is_verified = false, uint64_t index_bytes_max = 1 << 20,
                                 int64_t lease_keys_max = mvcc::kSubMax) {
  MemoryDisk disk;
  disk.put("/db", as_bytes(file));
  TRY_ASSIGN(auto opened, disk.open("/db", OpenMode::kRead));
  TRY_ASSIGN(const auto converter,
             Converter::open({"/db", std::move(opened), file.size(), is_verified, index_bytes_max, lease_keys_max}));
  Converted out{converter->summary(), converter->manifest(), {}, {}};
  std::set<int64_t> leases = {0};
  std::map<Bytes, store::Row> live;
  for (snapshot::Source::Chunk chunk; converter->next(chunk).value();) {
    for (const snapshot::Lease& lease : chunk.leases) {
      CHECK(leases.insert(lease.id).second, lease.id);
      out.leases.push_back(lease);
    }
    for (const snapshot::Row& row : chunk.rows) {
      CHECK(row.id > (out.rows.empty() ? 0 : out.rows.back().id), row.id);
      CHECK(mvcc::revision_of(row.id).main <= out.manifest.revision, row.id);
      out.rows.push_back({row.id, Bytes(row.key), row.create_revision, row.version, row.lease, Bytes(row.value)});
      live[Bytes(row.key)] = out.rows.back();
      if (row.version == 0) live.erase(Bytes(row.key));
    }
  }
  uint64_t hash = mvcc::auth_hash_of(out.manifest.auth);
  for (const auto& [key, row] : live) {
    CHECK(leases.contains(row.lease), row.lease);
    hash += mvcc::content_hash_of(key, row.value, row.create_revision, mvcc::revision_of(row.id).main, row.version,
                                  row.lease);
  }
  CHECK(hash == out.manifest.content_hash && live.size() == out.summary.keys);
  CHECK(out.manifest.compaction_finished <= out.manifest.compacted && out.manifest.compacted <= out.manifest.revision);
  CHECK(auth::State::parse(out.manifest.auth).has_value());
  return out;
}

// The sample with the edits in `input` (two bytes of offset and one of content each), and valid meta checksums.
inline Bytes edited_sample(std::string_view input) {
  static const Bytes sample = sample_database().file();
  Bytes file = sample;
  for (; input.size() >= 3; input.remove_prefix(3))
    file[load_integer<uint16_t>(as_bytes(input)) % file.size()] = input[2];
  seal(file);
  return file;
}

}  // namespace etcd_snapshot::test
