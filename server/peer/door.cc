#include "peer/door.h"

#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "base/log.h"

namespace peer {

void Door::open(const std::vector<Listener::Socket>& sockets) {
  for (const Listener::Socket& socket : sockets) {
    if (socket.plain) core_.listens_without_tls = true;
    acceptors_.push_back(std::make_unique<Acceptor>(core_.io, socket));
    wait(*acceptors_.back());
  }
}

// An acceptor lives until the last handler is gone: with the network.
void Door::wait(Acceptor& acceptor) {
  acceptor.socket.async_wait(boost::asio::posix::stream_descriptor::wait_read,
                             [this, &acceptor](const boost::system::error_code& error) {
                               if (!error) accept(acceptor);
                             });
}

void Door::accept(Acceptor& acceptor) {
  for (size_t i = 0; i < kUnknownConnectionsMax; ++i) {
    if (!acceptor.socket.is_open()) return;
    sockaddr_storage address{};
    socklen_t size = sizeof(address);
    const int number = ::accept4(acceptor.socket.native_handle(), reinterpret_cast<sockaddr*>(&address), &size,
                                 SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (number >= 0) {
      Stream::Protocol::socket socket(core_.io);
      boost::system::error_code error;
      if (socket.assign(Stream::Protocol(address.ss_family, 0), number, error)) {
        ::close(number);
        continue;
      }
      add_unknown(std::make_shared<Stream>(std::move(socket))).start(acceptor.bound);
    } else if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM) {
      log_warn("cannot accept a peer connection; retrying", {{"error", std::strerror(errno)}});
      acceptor.pause.expires_after(kAcceptPause);
      acceptor.pause.async_wait([this, &acceptor](const boost::system::error_code& error) {
        if (!error) wait(acceptor);
      });
      return;
    } else if (errno == EAGAIN || errno == EWOULDBLOCK) {
      break;
    }  // else that one connection is gone already
  }
  wait(acceptor);
}

void Door::adopt_reverse(std::shared_ptr<Stream> stream) { add_unknown(std::move(stream)).start_reverse(); }

Inbound& Door::add_unknown(std::shared_ptr<Stream> stream) {
  if (unknown_.size() >= kUnknownConnectionsMax) std::shared_ptr<Inbound>(unknown_.front())->close();
  return *unknown_.emplace_back(std::make_shared<Inbound>(core_, *this, std::move(stream)));
}

void Door::let_in(Inbound& inbound) {
  auto self = inbound.shared_from_this();
  unknown_.erase(std::remove(unknown_.begin(), unknown_.end(), self), unknown_.end());
  const std::pair key{inbound.peer(), inbound.lane()};
  auto before = std::exchange(known_[key], std::move(self));
  if (before && (before->secure() || before->is_reverse() || inbound.is_reverse())) before.swap(superseded_[key]);
  if (before) before->close();
  core_.on_life(inbound.peer());
}

void Door::forget(Inbound& inbound) {
  const auto self = inbound.shared_from_this();
  unknown_.erase(std::remove(unknown_.begin(), unknown_.end(), self), unknown_.end());
  for (auto* connections : {&known_, &superseded_}) {
    const auto found = connections->find({inbound.peer(), inbound.lane()});
    if (found != connections->end() && found->second == self) connections->erase(found);
  }
  const std::pair key{inbound.peer(), inbound.lane()};
  if (!known_.contains(key)) known_.insert(superseded_.extract(key));
}

bool Door::has(uint64_t peer) const {
  const auto first = known_.lower_bound({peer, Network::Lane::kControl});
  return first != known_.end() && first->first.first == peer;
}

std::vector<std::shared_ptr<Inbound>> Door::all() const {
  std::vector<std::shared_ptr<Inbound>> all(unknown_.begin(), unknown_.end());
  for (const auto& [key, inbound] : known_) all.push_back(inbound);
  for (const auto& [key, inbound] : superseded_) all.push_back(inbound);
  return all;
}

void Door::tick(TimePoint now) {
  for (const auto& inbound : all()) inbound->tick(now);
}

void Door::expel() {
  for (const auto& inbound : all()) {
    if (!inbound->admitted()) continue;
    if (core_.roster.of(inbound->peer(), inbound->folder()) != Roster::Standing::kPeer) inbound->close();
  }
}

void Door::close() {
  for (const auto& acceptor : acceptors_) {
    boost::system::error_code ignored;
    if (!acceptor->bound.unix_path.empty()) ::unlink(acceptor->bound.unix_path.c_str());
    acceptor->socket.close(ignored);
    acceptor->pause.cancel();
  }
  for (const auto& inbound : all()) inbound->close();
}

}  // namespace peer
