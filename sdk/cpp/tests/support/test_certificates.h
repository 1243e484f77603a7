// A temporary directory with keys and certificates, made with the openssl program.
#pragma once

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <stdexcept>
#include <string>

#include "support/test_files.h"

namespace conclave::testing {

// Starts with the CA `ca`, which signs `server` (for etcd.test only) and `client`, and the unrelated `other-ca`. Each
// has a .pem and a .key file.
class Folder : public TemporaryDirectory {
 public:
  Folder() {
    for (const std::string ca : {"ca", "other-ca"})
      openssl("req -x509 -days 2 -subj /CN=" + ca + new_key(ca) + " -out " + ca + ".pem");
    issue("server", "/O=server", "ca");
    issue("client", "/O=client", "ca");
  }

  void write(const std::string& file, const std::string& text) const { std::ofstream((*this)(file)) << text; }
  void copy(const std::string& from, const std::string& to) const {
    std::filesystem::copy_file((*this)(from), (*this)(to), std::filesystem::copy_options::overwrite_existing);
  }
  void issue(
      const std::string& name, const std::string& subject, const std::string& ca,
      const std::string& extensions = "subjectAltName=DNS:etcd.test\nextendedKeyUsage=serverAuth,clientAuth") const {
    write("extensions", extensions + "\n");
    openssl("req -subj " + subject + new_key(name) + " -out " + name + ".csr");
    openssl("x509 -req -days 2 -CA " + ca + ".pem -CAkey " + ca + ".key -CAcreateserial -extfile extensions -in " +
            name + ".csr -out " + name + ".pem");
  }

 private:
  static std::string new_key(const std::string& name) {
    return " -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout " + name + ".key";
  }
  void openssl(const std::string& arguments) const {
    const std::string command = "cd " + path() + " && openssl " + arguments + " 2>>log";
    if (std::system(command.c_str()) != 0) throw std::runtime_error("failed: " + command);
  }
};

}  // namespace conclave::testing
