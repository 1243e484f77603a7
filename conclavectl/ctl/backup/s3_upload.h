#pragma once

#include <atomic>
#include <future>
#include <stop_token>
#include <string>
#include <vector>

#include "ctl/backup/s3_client.h"

namespace ctl::backup {

// Writes one object, in parts if it is large. It holds two parts: one is sent while the next is filled.
// Nothing else may use `client` until the upload is committed or destroyed.
class S3Upload final : public Upload {
 public:
  S3Upload(S3Client& client, std::string key, std::uint64_t approximate_bytes);
  ~S3Upload() override;
  void write(std::string_view bytes) override;
  void commit() override;

 private:
  void start_part();
  void finish_part();
  std::string part_list() const;
  void publish(const S3Request& request);
  std::optional<std::uint64_t> await_size();

  S3Client& client_;
  const std::string key_;
  const std::size_t part_bytes_;
  std::string upload_id_;  // set while there is an upload to abort
  std::vector<std::string> etags_;
  std::uint64_t total_ = 0;
  std::string filling_;
  std::string sending_;
  std::atomic<std::size_t> sent_ = 0;  // of sending_
  std::stop_source cancel_;
  std::future<std::string> next_etag_;
};

}  // namespace ctl::backup
