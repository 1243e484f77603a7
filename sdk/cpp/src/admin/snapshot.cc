// Maintenance::snapshot. The gateway sends one JSON message per line; the file ends with the SHA-256 of all before it.
#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include "admin/download.h"
#include "client/calls/proxy_reply.h"
#include "codec/codec.h"
#include "conclave/maintenance.h"

namespace conclave {
inline namespace v1 {

namespace {

using internal::Json;

constexpr std::size_t kSnapshotHashBytes = 32;
constexpr std::size_t kSnapshotMessageBytesMax = std::size_t{16} << 20U;

Error snapshot_refusal(int status, std::string_view body) {
  const auto parsed = Json::parse(body);
  if (!parsed) return internal::proxy_error(status, body);
  Json error = (*parsed)["error"].is_object() ? (*parsed)["error"] : *parsed;
  if (error.has("grpc_code")) error.set("code", error["grpc_code"]);  // streams of etcd before 3.6
  return internal::decode_error(error).value_or(internal::proxy_error(status, body));
}

class SnapshotDecoder {
 public:
  explicit SnapshotDecoder(const SnapshotSink& sink)
      : sink_(sink), hashing_(hash_ && EVP_DigestInit_ex(hash_.get(), EVP_sha256(), nullptr) == 1) {}

  Status add(std::string_view bytes) {
    for (std::size_t end = bytes.find('\n'); end != std::string_view::npos; end = bytes.find('\n')) {
      line_ += bytes.substr(0, end);
      bytes.remove_prefix(end + 1);
      if (auto taken = take_line(); !taken) return taken;
    }
    line_ += bytes;
    if (line_.size() > kSnapshotMessageBytesMax) return fail(Code::kInternal, "a snapshot message exceeds 16 MiB");
    return {};
  }

  Result<SnapshotInfo> finish() {
    if (auto taken = take_line(); !taken) return fail(std::move(taken.error()));
    std::array<unsigned char, kSnapshotHashBytes> sum{};
    if (!hashing_ || EVP_DigestFinal_ex(hash_.get(), sum.data(), nullptr) != 1)
      return fail(Code::kInternal, "OpenSSL cannot compute the snapshot's SHA-256 checksum");
    if (info_.bytes <= kSnapshotHashBytes || tail_ != std::string(sum.begin(), sum.end()))
      return fail(Code::kDataLoss, "the snapshot is truncated or corrupt: its SHA-256 checksum does not match");
    return info_;
  }

 private:
  Status take_line() {
    const std::string line = std::exchange(line_, {});
    if (line.empty()) return {};
    const auto message = Json::parse_response(line);
    if (!message || !message->has("result")) return fail(snapshot_refusal(internal::kHttpOk, line));
    const Json& result = (*message)["result"];
    const auto blob = internal::base64_decode(result["blob"].text());
    if (!blob) return fail(Code::kDataLoss, "the snapshot is corrupt: a message is not valid base64");
    if (result.has("version")) info_.version = result["version"].text();
    info_.bytes += blob->size();
    if (total_ == 0) total_ = info_.bytes + result["remaining_bytes"].unsigned_integer() + kSnapshotHashBytes;
    tail_ += *blob;
    const std::size_t content = tail_.size() - std::min(tail_.size(), kSnapshotHashBytes);
    hashing_ = hashing_ && EVP_DigestUpdate(hash_.get(), tail_.data(), content) == 1;
    tail_.erase(0, content);
    return sink_(*blob, std::max(total_, info_.bytes));
  }

  const SnapshotSink& sink_;
  const std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> hash_{EVP_MD_CTX_new(), EVP_MD_CTX_free};
  bool hashing_;
  std::string line_;
  std::string tail_;  // the last bytes so far, which are not hashed because they may be the checksum
  std::uint64_t total_ = 0;
  SnapshotInfo info_;
};

}  // namespace

Result<SnapshotInfo> Maintenance::snapshot(const SnapshotSink& sink, const SnapshotOptions& options) const {
  if (!sink) return fail(Code::kInvalidArgument, "snapshot: the sink is not set");
  internal::Core& core = internal::Access::core(client_);
  const internal::TimePoint deadline = internal::deadline_of(options.call, std::nullopt);
  // An ordinary call reports an unreachable member or a wrong password precisely, and within the usual timeout.
  const auto first_deadline = std::min(deadline, internal::after(core.call_timeout()));
  if (auto reached = status(internal::rest_of(first_deadline, options.call.stop)); !reached)
    return fail(std::move(reached.error()));

  SnapshotDecoder decoder(sink);
  internal::Download download(core);
  download.stream("/v3/maintenance/snapshot");
  for (;;) {
    auto part = download.next(std::min(deadline, internal::after(options.stall_timeout)), options.call.stop);
    if (!part) return fail(std::move(part.error()));
    if (part->status == internal::kHttpOk) return decoder.finish();
    if (part->status != 0) return fail(snapshot_refusal(part->status, part->bytes));
    if (auto added = decoder.add(part->bytes); !added) return fail(std::move(added.error()));
  }
}

}  // namespace v1
}  // namespace conclave
