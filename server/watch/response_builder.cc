#include "watch/response_builder.h"

#include <optional>

#include "base/check.h"
#include "base/log.h"

namespace watch {
namespace {

// About what the fields of a response beside its events take, and the frame of one event.
constexpr size_t kHeadBytes = 64;
constexpr size_t kEventFrameBytes = 6;
// A revision that must stay one message is built in smaller pieces than fragments, because each stream may hold one.
constexpr size_t kPiecesPerResponseBytes = 8;

void add_previous(mvcc::Reader& reader, const mvcc::KeyValue& kv, mvccpb::Event* event) {
  auto previous = reader.get(kv.key, kv.mod_revision - 1);
  if (!previous) {
    // Compacted in the meantime: the event goes out without it, as etcd's.
    if (previous.error().code != Code::kOutOfRange) {
      log_error("cannot read the previous value for a watch event", {{"error", previous.error().message}});
    }
    return;
  }
  if (*previous != nullptr) mvcc::fill(**previous, event->mutable_prev_kv());
}

}  // namespace

// A response takes whole revisions while it stays below response_bytes. A revision that is larger by itself is split
// as by etcd's sendFragments: a piece has as many events as stay below the limit, and at least one.
class ResponseBuilder::Cursor final : public LargeDelivery {
 public:
  Cursor(const ResponseBuilder& builder, DeliveryPtr delivery, const Shape& shape)
      : builder_(builder), delivery_(std::move(delivery)), shape_(shape), position_(first_wanted(0)) {}

  bool done() const override { return position_ == delivery_->size(); }
  size_t position() const override { return position_; }
  std::unique_ptr<LargeDelivery> clone() const override { return std::make_unique<Cursor>(*this); }

  // Keeps the current term for all pieces, because one that is built again must have the same length.
  void pin_term() {
    etcdserverpb::ResponseHeader header;
    if (builder_.fill_) builder_.fill_(&header);
    pinned_term_ = header.raft_term();
  }

  bool next(etcdserverpb::WatchResponse* piece) override {
    CHECK(!done(), shape_.id);
    const bool resumes_revision = splitting_;
    const size_t start = position_;
    const size_t piece_bytes = builder_.response_bytes_ / (shape_.fragment ? 1 : kPiecesPerResponseBytes);
    const int64_t revision = add_events(piece->mutable_events(), splitting_ ? piece_bytes : builder_.response_bytes_);
    splitting_ = !done() && revision_at(position_) == revision;
    if (splitting_ && !resumes_revision && !shape_.fragment) {  // only now known to be split
      position_ = start;
      piece->clear_events();
      add_events(piece->mutable_events(), piece_bytes);
      splitting_ = !done() && revision_at(position_) == revision;
    }
    if (shape_.fragment || !resumes_revision) {
      builder_.head(piece, revision, shape_.id);
      if (pinned_term_) piece->mutable_header()->set_raft_term(*pinned_term_);
    }
    if (shape_.fragment) piece->set_fragment(splitting_);
    return shape_.fragment || !splitting_;
  }

 private:
  int64_t revision_at(size_t position) const { return delivery_->at(position).kv->mod_revision; }

  size_t first_wanted(size_t position) const {
    const auto filtered = [this](const mvcc::Event& event) {
      return event.is_delete ? shape_.no_delete : shape_.no_put;
    };
    while (position < delivery_->size() && filtered(delivery_->at(position))) ++position;
    return position;
  }

  // Returns the revision of the last event that it added.
  int64_t add_events(google::protobuf::RepeatedPtrField<mvccpb::Event>* events, size_t bytes_max) {
    std::unique_ptr<mvcc::Reader> reader;
    size_t bytes = kHeadBytes;
    int64_t revision = revision_at(position_);
    int complete_events = 0;  // of the revisions before `revision`
    size_t revision_position = position_;
    for (; !done(); position_ = first_wanted(position_ + 1)) {
      if (revision_at(position_) != revision) {
        if (splitting_ || bytes >= bytes_max) break;
        revision = revision_at(position_);
        complete_events = events->size();
        revision_position = position_;
      }
      fill_event(delivery_->at(position_), reader, events->Add());
      bytes += events->rbegin()->ByteSizeLong() + kEventFrameBytes;
      if (bytes < bytes_max || events->size() == 1) continue;
      const int kept = complete_events > 0 ? complete_events : events->size() - 1;
      if (complete_events > 0) position_ = revision_position;
      events->DeleteSubrange(kept, events->size() - kept);
      break;
    }
    return events->rbegin()->kv().mod_revision();
  }

  void fill_event(const mvcc::Event& from, std::unique_ptr<mvcc::Reader>& reader, mvccpb::Event* event) const {
    const mvcc::KeyValue& kv = *from.kv;
    if (from.is_delete) {
      event->set_type(mvccpb::Event::DELETE);
      event->mutable_kv()->set_key(kv.key);
      event->mutable_kv()->set_mod_revision(kv.mod_revision);
    } else {
      mvcc::fill(kv, event->mutable_kv());
    }
    const bool created = !from.is_delete && kv.create_revision == kv.mod_revision;
    if (!shape_.prev_kv || created) return;
    if (reader == nullptr) reader = builder_.mvcc_.reader();
    add_previous(*reader, kv, event);
  }

  const ResponseBuilder& builder_;
  const DeliveryPtr delivery_;
  const Shape shape_;
  size_t position_;         // of the next event that the watcher wants
  bool splitting_ = false;  // the previous piece ended inside that event's revision
  std::optional<uint64_t> pinned_term_;
};

ResponsePtr ResponseBuilder::build(const DeliveryPtr& delivery, const Shape& shape) const {
  // One taker, or the first of several that are being given it right now: then it is built twice, which costs time
  // only.
  if (delivery->takers.load(std::memory_order_relaxed) <= 1) return make(delivery, shape, false);
  MutexLock lock(delivery->built_mutex);
  auto& built = delivery->built;
  for (const auto& one : built) {
    if (ResponsePtr response = one.shape == shape ? one.response.lock() : nullptr) return response;
  }
  std::erase_if(built, [](const Delivery::Built& one) { return one.response.expired(); });
  const bool keep = built.size() < kBuiltMax;
  ResponsePtr response = make(delivery, shape, keep);
  if (keep) built.push_back({shape, response, response->large == nullptr ? response : nullptr});
  return response;
}

ResponsePtr ResponseBuilder::make(const DeliveryPtr& delivery, const Shape& shape, bool shared) const {
  auto response = std::make_shared<Response>();
  response->shared = shared;
  const bool is_large = (delivery->size() > 1 && delivery->bytes > response_bytes_) ||
                        (shape.prev_kv && (delivery->size() > kPreviousReadsMax || delivery->large_with_previous));
  if (!is_large) {
    Cursor cursor(*this, delivery, shape);
    cursor.next(&response->message);
    if (cursor.done()) return response;
    etcdserverpb::WatchResponse().Swap(&response->message);
    if (shape.prev_kv) delivery->large_with_previous = true;
  }
  auto cursor = std::make_unique<Cursor>(*this, delivery, shape);
  cursor->pin_term();
  response->large = std::move(cursor);
  return response;
}

void ResponseBuilder::head(etcdserverpb::WatchResponse* message, int64_t revision, int64_t watch_id) const {
  if (fill_) fill_(message->mutable_header());
  message->mutable_header()->set_revision(revision);
  message->set_watch_id(watch_id);
}

}  // namespace watch
