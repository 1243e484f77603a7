#include "ctl/backup/s3_upload.h"

#include <algorithm>
#include <sstream>

#include "conclave/call.h"
#include "ctl/output/text.h"
#include "ctl/process/waiting.h"

namespace ctl::backup {
namespace {

constexpr std::uint64_t kPartBytesMin = 8U << 20U;
constexpr std::uint64_t kPartsPlanned = 9000;  // S3 allows 10,000
constexpr std::chrono::milliseconds kPacingInterval{5};
constexpr std::chrono::milliseconds kListingPollInterval{500};
constexpr std::chrono::seconds kAbortTimeout{3};  // two attempts fit into a container's time to stop
constexpr int kCompletionTimeoutFactor = 10;      // some servers are silent while they join the parts

// Servers that lack the condition return 501 or 400, with various codes. S3Upload's constructor has checked that the
// random name is free.
void send_unless_present(S3Client& client, const S3Request& request) {
  S3Request conditional = request;
  conditional.headers["if-none-match"] = "*";
  try {
    client.send(conditional);
  } catch (const S3Failure& failure) {
    if (failure.status() != 501 && failure.status() != 400) throw;
    client.send(request);
  }
}

}  // namespace

S3Upload::S3Upload(S3Client& client, std::string key, std::uint64_t approximate_bytes)
    : client_(client), key_(std::move(key)), part_bytes_(std::max(kPartBytesMin, approximate_bytes / kPartsPlanned)) {
  if (client_.listed_size(key_)) throw Failure(Exit::kError, "the object " + key_ + " already exists");
}

S3Upload::~S3Upload() {
  cancel_.request_stop();
  if (next_etag_.valid()) next_etag_.wait();
  if (upload_id_.empty()) return;
  try {
    client_.send({.method = "DELETE",
                  .key = key_,
                  .query = {{"uploadId", upload_id_}},
                  .attempts = 2,
                  .stall_timeout = kAbortTimeout,
                  .stop = std::stop_token()});
  } catch (const std::exception& error) {
    warn(std::string("cannot abort the upload; a later backup discards its parts: ") + error.what());
  }
}

void S3Upload::write(std::string_view bytes) {
  total_ += bytes.size();
  while (!bytes.empty()) {
    if (filling_.size() == part_bytes_) start_part();
    const std::string_view piece = bytes.substr(0, part_bytes_ - filling_.size());
    filling_.reserve(part_bytes_);
    filling_ += piece;
    bytes.remove_prefix(piece.size());
  }
  // A member drops a download that pauses for a minute. Keeping pace with a slow link avoids a long pause per part.
  while (next_etag_.valid() && filling_.size() > sent_) {
    if (next_etag_.wait_for(kPacingInterval) == std::future_status::ready) finish_part();
  }
}

void S3Upload::start_part() {
  finish_part();
  if (upload_id_.empty()) {
    upload_id_ = client_
                     .send({.method = "POST",
                            .key = key_,
                            .query = {{"uploads", ""}},
                            .headers = client_.options().encryption,
                            .result = "InitiateMultipartUploadResult"})
                     .field("UploadId");
    if (upload_id_.empty()) throw Failure(Exit::kError, "the S3 server returned no upload ID for " + key_);
  }
  sending_.swap(filling_);
  filling_.clear();
  sent_ = 0;
  next_etag_ = std::async(std::launch::async, [this, number = std::to_string(etags_.size() + 1)] {
    const conclave::AnyStop stop({cancel_.get_token(), client_.options().stop});
    const S3Query query = {{"partNumber", number}, {"uploadId", upload_id_}};
    return client_
        .send({.method = "PUT", .key = key_, .query = query, .body = sending_, .sent = &sent_, .stop = stop.token()})
        .headers["etag"];
  });
}

void S3Upload::finish_part() {
  if (next_etag_.valid()) etags_.push_back(next_etag_.get());
}

std::string S3Upload::part_list() const {
  pugi::xml_document document;
  pugi::xml_node list = document.append_child("CompleteMultipartUpload");
  list.append_attribute("xmlns") = "http://s3.amazonaws.com/doc/2006-03-01/";
  for (std::size_t i = 0; i < etags_.size(); ++i) {
    pugi::xml_node part = list.append_child("Part");
    part.append_child("PartNumber").text() = i + 1;
    part.append_child("ETag").text() = etags_[i].c_str();
  }
  std::ostringstream text;
  document.save(text, "", pugi::format_raw);
  return text.str();
}

void S3Upload::commit() {
  if (upload_id_.empty())
    return publish({.method = "PUT", .key = key_, .headers = client_.options().encryption, .body = filling_});
  start_part();
  finish_part();
  const std::string parts = part_list();
  publish({.method = "POST",
           .key = key_,
           .query = {{"uploadId", upload_id_}},
           .body = parts,
           .result = "CompleteMultipartUploadResult",
           .stall_timeout = kCompletionTimeoutFactor * client_.options().stall_timeout});
  upload_id_.clear();
}

void S3Upload::publish(const S3Request& request) {
  try {
    send_unless_present(client_, request);
  } catch (const S3Failure& failure) {
    // If only a response was lost, the repeated request finds the object present, or the upload gone.
    const bool applied_before = failure.status() == 412 || failure.status() == 404;
    if ((applied_before ? await_size() : client_.object_size(key_)) == total_) return;
    throw;
  }
  const auto size = await_size();
  if (size != total_)
    throw Failure(Exit::kError, "the S3 server accepted " + key_ + ", but does not list it with its " +
                                    std::to_string(total_) + " bytes" +
                                    (size ? "" : "; if its listings lag, grant s3:GetObject or raise --stall-timeout"));
}

// Some servers list a new object only after a delay.
std::optional<std::uint64_t> S3Upload::await_size() {
  const auto deadline = std::chrono::steady_clock::now() + client_.options().stall_timeout;
  for (;;) {
    const auto size = client_.object_size(key_);
    if (size || std::chrono::steady_clock::now() >= deadline) return size;
    if (!wait_unless_stopped(kListingPollInterval, client_.options().stop))
      throw Failure(Exit::kInterrupted, "interrupted");
  }
}

}  // namespace ctl::backup
