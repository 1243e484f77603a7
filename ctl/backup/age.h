// Streams in the age file format (https://age-encryption.org/v1), with X25519 keys. Errors throw Failure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ctl/backup/store.h"

namespace ctl::backup {

// Passes a file to `sink` that the private key of any one recipient opens.
class AgeWriter {
 public:
  AgeWriter(const std::vector<std::string>& recipients, Sink sink);
  void write(std::string_view bytes);
  void finish();

 private:
  const Sink sink_;
  std::string key_;
  std::string pending_;
  std::uint64_t chunks_ = 0;
};

// Passes authenticated plaintext to `sink`. Only finish() shows that it is complete.
class AgeReader {
 public:
  AgeReader(std::vector<std::string> identities, Sink sink)
      : identities_(std::move(identities)), sink_(std::move(sink)) {}
  void write(std::string_view bytes);
  void finish();

 private:
  bool read_header();  // false: more bytes are needed
  void read_chunk(bool last);

  const std::vector<std::string> identities_;
  const Sink sink_;
  std::string key_;  // empty until the header is read
  std::string pending_;
  std::uint64_t chunks_ = 0;
};

}  // namespace ctl::backup
