// Writes exported keys to a cluster in batches.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "conclave/client.h"
#include "ctl/transfer/export_format.h"

namespace ctl {

class Importer {
 public:
  struct Counts {
    std::uint64_t written = 0;
    std::uint64_t unchanged = 0;  // already there with the same value
    std::uint64_t expired = 0;
    std::uint64_t too_large = 0;  // refused by the server, and named on stderr
    std::uint64_t conflicts = 0;  // already there with another value, and left alone
    std::string first_conflict = {};
  };

  Importer(conclave::Client client, bool overwrite) : client_(std::move(client)), overwrite_(overwrite) {}

  // These throw conclave::Exception. Keys that share a lease in the export share a new lease with the remaining time.
  void add(ExportedKey key);
  void finish();  // writes the last batch, and revokes the new leases that got no key

  const Counts& counts() const { return counts_; }

 private:
  using Batch = std::map<std::string, conclave::KeyValue>;
  void flush();
  conclave::Result<conclave::TxnResult> commit(Batch::const_iterator first, Batch::const_iterator last) const;
  void write(Batch::const_iterator first, Batch::const_iterator last);

  const conclave::Client client_;
  const bool overwrite_;
  Batch batch_;
  std::size_t batch_bytes_ = 0;
  std::map<conclave::LeaseId, conclave::LeaseId> new_leases_;
  std::set<conclave::LeaseId> unused_leases_;
  Counts counts_;
};

std::string too_large_message(const Importer::Counts& counts);  // the error for counts.too_large

}  // namespace ctl
