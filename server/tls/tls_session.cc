#include "tls/tls_session.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <algorithm>

namespace http {

TlsSession::~TlsSession() { SSL_free(ssl_); }

TlsSession::State TlsSession::state_of(int result) {
  wants_write_ = false;
  switch (SSL_get_error(ssl_, result)) {
    case SSL_ERROR_NONE:
      return State::kOpen;
    case SSL_ERROR_WANT_WRITE:
      wants_write_ = true;
      return State::kBlocked;
    case SSL_ERROR_WANT_READ:
      return State::kBlocked;
    case SSL_ERROR_ZERO_RETURN:
      return State::kEnded;
    default: {
      broken_ = true;
      const char* why = ERR_reason_error_string(ERR_peek_last_error());
      error_ = why != nullptr ? why : "the connection is lost";
      return State::kFailed;
    }
  }
}

TlsSession::State TlsSession::read(char* to, size_t size, size_t& done) {
  done = 0;
  last_ = State::kOpen;
  while (done < size && last_ == State::kOpen) {
    ERR_clear_error();  // of whatever session of this thread had one
    size_t some = 0;
    last_ = state_of(SSL_read_ex(ssl_, to + done, size - done, &some));
    done += some;
  }
  if (done == 0) return last_;
  if (last_ != State::kBlocked) last_ = State::kOpen;  // asked again, it says how it ended
  return State::kOpen;
}

TlsSession::State TlsSession::write(std::string_view bytes, size_t& done) {
  ERR_clear_error();
  done = 0;
  return state_of(SSL_write_ex(ssl_, bytes.data(), std::min(bytes.size(), kTlsRecordBytes), &done));
}

bool TlsSession::established() const { return SSL_is_init_finished(ssl_) != 0; }

void TlsSession::close() {
  if (closed_ || broken_ || !established()) return;
  closed_ = true;
  ERR_clear_error();
  (void)SSL_shutdown(ssl_);
}

}  // namespace http
