#include "rpc/services/snapshot.h"

#include <optional>
#include <string>
#include <utility>

#include "api/services.pb.h"
#include "base/thread.h"
#include "config/version.h"
#include "member/snapshots/sha256.h"

namespace rpc {
namespace {

using etcdserverpb::SnapshotResponse;

constexpr uint64_t kBlockBytes = 512;  // the file of a client is whole blocks and a hash

// What the member's threads bring for one stream: one piece at a time is asked for.
struct Arrived {
  Mutex mutex;
  std::optional<Result<member::SavedStreamPtr>> snapshot GUARDED_BY(mutex);
  std::optional<Result<Bytes>> piece GUARDED_BY(mutex);
};

class SnapshotStream final : public http::StreamHandler {
 public:
  SnapshotStream(Context& context, std::shared_ptr<http::ServerStream> stream)
      : context_(context), stream_(std::move(stream)) {}

  void on_message(http::MessagePtr) override {
    context_.member.save([arrived = arrived_, stream = stream_](Result<member::SavedStreamPtr> saved) {
      {
        MutexLock lock(arrived->mutex);
        arrived->snapshot = std::move(saved);
      }
      stream->wake();
    });
  }
  void on_half_close() override {}

  void pull(http::Sink& sink) override {
    if (over_ || (!snapshot_ && !begin())) return;
    while (!sink.full()) {
      auto piece = take_piece();
      if (!piece) return;
      if (!*piece) return end(::fail(piece->error()));
      if ((*piece)->empty()) return end(::fail(Code::kDataLoss, "the snapshot file was truncated while being read"));
      sent_ += (*piece)->size();
      const bool last = sent_ >= snapshot_->bytes;
      if (last) (*piece)->resize((*piece)->size() + padding());
      if (!last) ask();
      hash_.add(**piece);
      send(std::move(**piece), last ? 0 : snapshot_->bytes - sent_ + padding(), sink);
      if (!last) continue;
      send(hash_.sum(), 0, sink);
      return end({});
    }
  }

 private:
  bool begin() {
    {
      MutexLock lock(arrived_->mutex);
      if (!arrived_->snapshot) return false;
      if (*arrived_->snapshot) snapshot_ = std::move(**arrived_->snapshot);
      if (!snapshot_) {
        end(::fail(arrived_->snapshot->error()));
        return false;
      }
    }
    ask();
    return true;
  }

  void ask() {
    context_.member.read_saved(*snapshot_, sent_, [arrived = arrived_, stream = stream_](Result<Bytes> piece) {
      {
        MutexLock lock(arrived->mutex);
        arrived->piece = std::move(piece);
      }
      stream->wake();
    });
  }

  std::optional<Result<Bytes>> take_piece() {
    MutexLock lock(arrived_->mutex);
    return std::exchange(arrived_->piece, std::nullopt);
  }

  uint64_t padding() const { return (kBlockBytes - snapshot_->bytes % kBlockBytes) % kBlockBytes; }

  void send(Bytes blob, uint64_t remaining, http::Sink& sink) {
    SnapshotResponse response;
    response.set_remaining_bytes(remaining);
    response.set_blob(std::move(blob));
    response.set_version(std::string(config::kClusterVersion));
    sink.send(response);
  }

  void end(Status status) {
    over_ = true;
    snapshot_.reset();
    stream_->finish(std::move(status));
  }

  Context& context_;
  const std::shared_ptr<http::ServerStream> stream_;
  const std::shared_ptr<Arrived> arrived_ = std::make_shared<Arrived>();
  member::SavedStreamPtr snapshot_;
  uint64_t sent_ = 0;  // of the file
  member::Sha256 hash_;
  bool over_ = false;
};

}  // namespace

Result<std::unique_ptr<http::StreamHandler>> send_snapshot(Context& context,
                                                           std::shared_ptr<http::ServerStream> stream) {
  return std::make_unique<SnapshotStream>(context, std::move(stream));
}

}  // namespace rpc
