// One TLS connection over a nonblocking socket. Its handshake runs within read(). Between two messages it keeps no
// buffers: an idle connection costs what OpenSSL needs for the keys. Io thread only.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

typedef struct ssl_st SSL;

namespace http {

inline constexpr size_t kTlsRecordBytes = size_t{16} * 1024;  // maximum plaintext in one record

class TlsSession {
 public:
  explicit TlsSession(SSL* ssl) : ssl_(ssl) {}  // takes it over
  ~TlsSession();
  TlsSession(const TlsSession&) = delete;
  TlsSession& operator=(const TlsSession&) = delete;

  enum class State {
    kOpen,
    kBlocked,  // nothing more until the socket is ready
    kEnded,    // the client will send nothing more
    kFailed,
  };
  // Decrypts what has come, at most `size` bytes, and says how many. kOpen: there may be more without the socket being
  // readable; ask again.
  State read(char* to, size_t size, size_t& done);
  // What the last read() ended with.
  bool may_have_more() const { return last_ == State::kOpen; }
  bool wants_write() const { return wants_write_; }  // to go on with the handshake

  // Encrypts the beginning of `bytes`, one record at most. After kBlocked the same bytes, and at least as many, must
  // come again.
  State write(std::string_view bytes, size_t& done);

  const std::string& error() const { return error_; }  // after kFailed
  bool established() const;                            // the handshake is over
  void close();  // tells the client that nothing more comes, if that is possible at once

 private:
  State state_of(int result);

  SSL* const ssl_;
  State last_ = State::kBlocked;
  bool wants_write_ = false;
  bool broken_ = false;
  std::string error_;
  bool closed_ = false;
};

}  // namespace http
