// Interprets S3's responses, and retries temporary failures.
#pragma once

#include <pugixml.hpp>
#include <string>
#include <utility>

#include "ctl/backup/s3_connection.h"
#include "ctl/output/failure.h"

namespace ctl::backup {

class S3Failure : public Failure {
 public:
  S3Failure(const std::string& message, long status) : Failure(Exit::kError, message), status_(status) {}
  long status() const { return status_; }  // 0 without an HTTP response

 private:
  long status_;
};

struct S3Response {
  S3Headers headers = {};
  pugi::xml_document document = {};

  std::string field(const char* name) const { return document.document_element().child_value(name); }
  auto items(const char* name) const { return document.document_element().children(name); }
};

// For one thread at a time.
class S3Client {
 public:
  S3Client(S3Options options, CredentialSource credentials)
      : connection_(std::move(options)), credentials_(std::move(credentials)) {}
  const S3Options& options() const { return connection_.options(); }

  // Returns a successful response, or throws S3Failure. The request may be applied more than once, also if it fails.
  // A download continues where it was cut.
  S3Response send(S3Request request);

  // Nothing if the object is not listed. Needs only the permission to list.
  std::optional<std::uint64_t> listed_size(const std::string& key);
  // Also finds an object that the listing does not show yet, given the permission to read it.
  std::optional<std::uint64_t> object_size(const std::string& key);

 private:
  enum class Service : std::uint8_t { kS3, kSts };

  S3Response send_to(Service service, const Url& url, S3Request request);
  const S3Credentials& credentials_for(const S3Request& request);

  S3Connection connection_;
  CredentialSource credentials_;
};

}  // namespace ctl::backup
