#include "ctl/backup/fetch.h"

#include <absl/strings/escaping.h>
#include <unistd.h>

#include <algorithm>

#include "ctl/backup/crypto.h"
#include "ctl/backup/snapshot_start.h"
#include "ctl/cli/arguments.h"
#include "ctl/output/atomic_file.h"
#include "ctl/output/failure.h"
#include "ctl/output/progress.h"
#include "ctl/output/text.h"

namespace ctl::backup {
namespace {

// Checks a snapshot against the SHA-256 at its end, and against its name.
class SnapshotCheck {
 public:
  void add(std::string_view bytes) {
    start_ += bytes.substr(0, SnapshotStart::kBytes - start_.size());
    tail_ += bytes;
    const std::size_t content = tail_.size() - std::min(tail_.size(), kSha256Bytes);
    hash_.add({tail_.data(), content});
    tail_.erase(0, content);
  }

  void finish(const std::optional<Name>& name) {
    if (hash_.finish() != tail_)
      throw Failure(Exit::kInvalidInput, "it is corrupt or truncated: the snapshot's SHA-256 does not match");
    const SnapshotStart start = SnapshotStart::parse(start_).value_or(SnapshotStart{});
    if (name && (name->cluster != hex_id(start.cluster_id) || name->revision != start.revision))
      throw Failure(Exit::kInvalidInput, "it holds another snapshot: revision " + std::to_string(start.revision) +
                                             " of cluster " + hex_id(start.cluster_id));
  }

 private:
  std::string start_;
  std::string tail_;
  Sha256 hash_;
};

std::optional<std::string> stored_checksum(Store& store, const std::string& name) {
  if (!store.size(name + kChecksumSuffix)) return std::nullopt;
  std::string line;
  store.read(name + kChecksumSuffix, [&](std::string_view bytes) {
    if ((line += bytes).size() > 4096) throw Failure(Exit::kInvalidInput, "its checksum file is too large");
  });
  return lower_case(trim(line).substr(0, 2 * kSha256Bytes));
}

// A failed listing must not prevent a restore.
std::string origin_of(Store& store, const Name& name) {
  try {
    for (const StoredBackup& backup : store.list(name.cluster)) {
      if (backup.name.text() == name.text() && !backup.origin.empty()) return backup.origin;
    }
  } catch (const Failure& failure) {
    warn(std::string("cannot look up the backup's origin: ") + failure.what());
  }
  return "unknown";
}

std::string decrypted_or_throw(conclave::Result<std::string> plain) {
  if (plain) return std::move(*plain);
  if (plain.error().code == conclave::Code::kPermissionDenied)
    throw Failure(Exit::kError,
                  "no key of --identity opens it; it was encrypted to another key, or its header is corrupt");
  throw Failure(plain.error().code == conclave::Code::kDataLoss ? Exit::kInvalidInput : Exit::kError,
                plain.error().message);
}

}  // namespace

void fetch(Store& store, const std::string& name, const std::vector<conclave::AgeIdentity>& identities,
           const std::string& path, const std::stop_token& stop) {
  if (::access(path.c_str(), F_OK) == 0) throw Failure(Exit::kIo, path + " already exists");
  const auto total = store.size(name);
  if (!total)
    throw Failure(Exit::kError, "the location has no such backup; \"conclavectl backup list\" prints the names");
  const bool encrypted = name.ends_with(kEncryptedSuffix);
  if (encrypted && identities.empty())
    throw Failure(Exit::kBadArguments, "it is encrypted; pass the private key's file with --identity");
  const auto checksum = stored_checksum(store, name);
  if (const auto parsed = Name::parse(name)) print_diagnostic("Origin of the backup: " + origin_of(store, *parsed));

  AtomicFile file(path);
  SnapshotCheck check;
  const Sink keep = [&](std::string_view bytes) {
    check.add(bytes);
    file.write(bytes);
  };
  conclave::AgeReader decryption(identities);
  Sha256 hash;
  Progress progress("Fetching backup");
  std::uint64_t received = 0;
  store.read(name, [&](std::string_view bytes) {
    if (stop.stop_requested()) throw Failure(Exit::kInterrupted, "interrupted");
    progress.update(received += bytes.size(), *total);
    if (received > *total) throw Failure(Exit::kError, "it is larger than its listed size");
    hash.add(bytes);
    encrypted ? keep(decrypted_or_throw(decryption.write(bytes))) : keep(bytes);
  });
  progress.clear();
  if (encrypted) keep(decrypted_or_throw(decryption.finish()));
  check.finish(Name::parse(name));
  if (checksum && *checksum != absl::BytesToHexString(hash.finish()))
    throw Failure(Exit::kInvalidInput,
                  "the snapshot is intact, but differs from its .sha256 file, so one of them was replaced; to accept "
                  "the snapshot, delete that file");
  if (!checksum && Name::parse(name)) warn(name + " has no .sha256 file; the checksum inside the snapshot is correct");
  file.commit(AtomicFile::Existing::kRefuse);
}

}  // namespace ctl::backup
