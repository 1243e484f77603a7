#include "ctl/transfer/importer.h"

#include <iterator>

#include "conclave/lease.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

// Within the default --max-txn-ops and --max-request-bytes. A batch that a server rejects is split.
constexpr std::size_t kImportBatchKeys = 128;
constexpr std::size_t kImportBatchBytes = 512 << 10;

// The codes of these errors also stand for a full quota or a failed login, which affect every key.
bool exceeds_request_limit(const conclave::Error& error) {
  return error.message.starts_with("etcdserver: request is too large") ||
         error.message.starts_with("grpc: received message larger than max") ||
         error.message.starts_with("HTTP status 413 ");
}

}  // namespace

std::string too_large_message(const Importer::Counts& counts) {
  return "keys that exceed the request size limit were not written: " + std::to_string(counts.too_large) +
         "; raise --max-request-bytes on the members, and repeat the command";
}

void Importer::add(ExportedKey key) {
  if (number(key.kv.lease) != 0) {
    if (key.ttl.count() == 0) {
      ++counts_.expired;
      return;
    }
    conclave::LeaseId& lease = new_leases_[key.kv.lease];
    if (number(lease) == 0) {
      lease = conclave::grant_lease(client_, key.ttl).or_throw().id;
      unused_leases_.insert(lease);
    }
    key.kv.lease = lease;
  }
  const std::size_t bytes = 3 * key.kv.key.size() + key.kv.value.size();  // the key is in a compare and both branches
  if (batch_.size() == kImportBatchKeys || batch_bytes_ + bytes > kImportBatchBytes || batch_.contains(key.kv.key))
    flush();
  batch_bytes_ += bytes;
  conclave::KeyValue& slot = batch_[key.kv.key];
  slot = std::move(key.kv);
}

void Importer::finish() {
  flush();
  for (const conclave::LeaseId lease : unused_leases_) {
    const conclave::Status revoked = conclave::revoke_lease(client_, lease);
    if (!revoked && revoked.error().code != conclave::Code::kNotFound) throw conclave::Exception(revoked.error());
  }
}

void Importer::flush() {
  write(batch_.begin(), batch_.end());
  batch_.clear();
  batch_bytes_ = 0;
}

// Writes all keys or, if one exists and may not be overwritten, reads them all.
conclave::Result<conclave::TxnResult> Importer::commit(Batch::const_iterator first, Batch::const_iterator last) const {
  conclave::Txn txn;
  for (; first != last; ++first) {
    const conclave::KeyValue& kv = first->second;
    txn.then(conclave::op::put(kv.key, kv.value, {.lease = kv.lease}));
    if (!overwrite_) txn.when(conclave::compare::missing(kv.key)).otherwise(conclave::op::get(kv.key));
  }
  return client_.commit(txn);
}

void Importer::write(Batch::const_iterator first, Batch::const_iterator last) {
  const auto size = std::distance(first, last);
  if (size == 0) return;
  const auto result = commit(first, last);
  if (result && result->succeeded) {
    counts_.written += static_cast<std::uint64_t>(size);
    for (; first != last; ++first) unused_leases_.erase(first->second.lease);
    return;
  }
  if (result) {
    Batch missing;
    for (const conclave::OpResult& read : result->results) {
      const auto& stored = read.range()->kvs;
      if (stored.empty()) {
        missing.insert(*first);
      } else if (stored[0].value == first->second.value) {
        ++counts_.unchanged;
      } else if (counts_.conflicts++ == 0) {
        counts_.first_conflict = first->first;
      }
      ++first;
    }
    return write(missing.begin(), missing.end());  // smaller, because at least one key exists
  }
  conclave::Error error = result.error();
  const bool lease_expired = error.code == conclave::Code::kNotFound;
  const bool too_large =
      error.code == conclave::Code::kInvalidArgument || error.code == conclave::Code::kResourceExhausted;
  if (size > 1 && (lease_expired || too_large) && error.outcome != conclave::Outcome::kMayHaveHappened) {
    const auto middle = std::next(first, size / 2);
    write(first, middle);
    write(middle, last);
  } else if (lease_expired && number(first->second.lease) != 0) {
    ++counts_.expired;
  } else if (size == 1 && exceeds_request_limit(error)) {
    ++counts_.too_large;
    print_diagnostic("Cannot write \"" + first->first + "\" with its value of " +
                     std::to_string(first->second.value.size()) + " bytes: " + error.message);
  } else {
    error.message = "cannot write \"" + first->first + (size > 1 ? "\" and later keys: " : "\": ") + error.message;
    throw conclave::Exception(std::move(error));
  }
}

}  // namespace ctl
