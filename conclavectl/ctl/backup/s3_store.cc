#include "ctl/backup/s3_store.h"

#include "ctl/backup/origin.h"
#include "ctl/backup/s3_upload.h"

namespace ctl::backup {
namespace {

constexpr int kListPagesMax = 1000;

class S3Store final : public Store {
 public:
  S3Store(S3Options options, CredentialSource credentials)
      : client_(std::move(options), std::move(credentials)), prefix_(client_.options().address.prefix()) {}

  std::vector<StoredBackup> list(const std::string& cluster) override {
    S3Query query = {{"list-type", "2"}, {"prefix", cluster.empty() ? prefix_ : prefix_ + cluster + "/"}};
    Listing listing;
    for (int pages = 0; pages < kListPagesMax; ++pages) {
      const S3Response page = client_.send({.query = query, .result = "ListBucketResult"});
      for (const pugi::xml_node object : page.items("Contents")) {
        listing.add(file_of(object, cluster), [&] { return object.child("Size").text().as_ullong(); });
      }
      if (page.field("IsTruncated") != "true") return listing.finish();
      const std::string token = page.field("NextContinuationToken");
      if (token.empty() || std::exchange(query["continuation-token"], token) == token)
        throw Failure(Exit::kError, "the S3 server returned part of a listing without a new continuation token");
    }
    throw Failure(Exit::kError, "the location holds too many objects to list; give the backups their own prefix");
  }

  std::optional<std::uint64_t> size(const std::string& name) override { return client_.object_size(prefix_ + name); }

  std::unique_ptr<Upload> create(const std::string& name, std::uint64_t approximate_bytes) override {
    return std::make_unique<S3Upload>(client_, prefix_ + name, approximate_bytes);
  }

  void read(const std::string& name, const Sink& sink) override { client_.send({.key = prefix_ + name, .sink = sink}); }

  void remove(const std::string& name) override { delete_if_present(name, {}); }

  // One page is enough: it has the oldest uploads, and the next backup continues.
  void discard_abandoned(const std::string& cluster) override {
    const S3Response page = client_.send({.query = {{"prefix", prefix_ + cluster + "/"}, {"uploads", ""}},
                                          .result = "ListMultipartUploadsResult",
                                          .attempts = 1});
    for (const pugi::xml_node upload : page.items("Upload")) {
      const auto name = Name::parse(file_of(upload, cluster));
      const std::string id = upload.child_value("UploadId");
      if (name && !id.empty() && name->time + kAbandonedAfter < current_time())
        delete_if_present(name->text(), {{"uploadId", id}});
    }
  }

 private:
  // Empty if the server returned a key outside the requested prefix.
  std::string file_of(pugi::xml_node item, const std::string& cluster) const {
    const std::string key = item.child_value("Key");
    return key.starts_with(cluster.empty() ? prefix_ : prefix_ + cluster + "/") ? key.substr(prefix_.size()) : "";
  }

  void delete_if_present(const std::string& name, const S3Query& query) {
    try {
      client_.send({.method = "DELETE", .key = prefix_ + name, .query = query});
    } catch (const S3Failure& failure) {
      if (failure.status() != 404) throw;
    }
  }

  S3Client client_;
  const std::string prefix_;
};

}  // namespace

std::unique_ptr<Store> open_bucket(S3Options options, CredentialSource credentials) {
  return std::make_unique<S3Store>(std::move(options), std::move(credentials));
}

}  // namespace ctl::backup
