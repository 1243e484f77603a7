// The certificate authorities that probes trust.
#pragma once

#include <string>

#include "serve/descriptor.h"

namespace probe {

std::string warning_about_ssl_cert_file();  // empty unless that variable names a file that cannot be used

// Those of the system, and those of a PEM file. libcurl takes one file, so both are copied into one in memory.
class Authorities {
 public:
  // An empty `file` stands for that in SSL_CERT_FILE, if it is usable. Throws std::invalid_argument if `file` is not.
  explicit Authorities(const std::string& file);

  const char* bundle() const;  // for CURLOPT_CAINFO

 private:
  serve::Descriptor descriptor_;
  std::string path_;
};

}  // namespace probe
