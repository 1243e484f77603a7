// An accepted connection: finds out who speaks, answers its hello, then reads the frames of one lane of one peer.
// Network thread only.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "peer/core.h"
#include "peer/frame.h"
#include "peer/hello.h"
#include "peer/stream.h"

namespace peer {

class Door;

class Inbound : public std::enable_shared_from_this<Inbound>, private FrameParser::Sink {
 public:
  Inbound(Core& core, Door& door, std::shared_ptr<Stream> stream);
  void start(const Listener::Socket& listener);
  void start_reverse();  // this member opened the connection and has verified the peer's certificate
  void tick(TimePoint now);
  void close();

  bool secure() const { return stream_->tls() != nullptr; }
  bool is_reverse() const { return reverse_; }
  bool admitted() const { return phase_ == Phase::kFrames; }
  // Of one that was let in.
  uint64_t peer() const { return hello_.sender; }
  Network::Lane lane() const { return hello_.lane; }
  uint64_t folder() const { return hello_.folder_id; }

 private:
  using ErrorCode = boost::system::error_code;
  enum class Phase : uint8_t {
    kHello,    // nobody knows who it is
    kAsked,    // it asked who the cluster is, which is being found out
    kGoodbye,  // it is being told something, and then closed
    kFrames,
    kClosed,
  };

  template <class Next>
  auto step(Next next);
  void peek();
  void sort_out();
  void start_tls();
  void check_address();
  bool close_if_rejected();  // by CAs or CRLs that were reloaded
  void answer_tool(std::string_view status, std::string_view text);
  void read_hello();
  Answer own_answer() const;
  void judge();
  Answer judge(const Hello& hello) const;
  void check_for_duplicate();
  void describe_cluster();
  void say_cluster(Bytes description);
  void say(Bytes words, bool and_close);
  void read_until_closed();
  void read_frames();
  void drop(const std::string& why);  // a stranger
  void broken(const std::string& why);
  void request_reverse_if_needed(TimePoint now);
  void pass_to_link();
  void write_pending();
  void on_data(Bytes frame) override;
  void on_ping(uint64_t token) override;
  void on_pong(uint64_t) override {}

  Core& core_;
  Door& door_;
  const std::shared_ptr<Stream> stream_;
  const std::string remote_;
  bool accepts_plain_ = false;
  bool accepts_tls_ = false;
  bool reverse_ = false;
  char first_byte_ = 0;
  Phase phase_ = Phase::kHello;
  TimePoint since_;  // of the phase; of the last bytes in kFrames
  Bytes preamble_;
  Bytes body_;
  Bytes out_;
  Hello hello_;
  std::optional<FrameParser> parser_;
  Bytes in_;
  size_t thrown_away_ = 0;
  PeerMeters* meters_ = nullptr;
  std::optional<uint64_t> pong_;  // to be answered; a newer ping takes its place
  bool reverse_request_due_ = false;
  TimePoint request_reverse_after_;
  bool writing_ = false;
};

}  // namespace peer
