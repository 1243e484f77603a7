#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <list>
#include <system_error>
#include <vector>

#include "gateway/dns/transport.h"

namespace gateway::dns {
namespace {

constexpr int kBatchSize = 32;
constexpr std::size_t kMaxWaitingQueries = 256;

// Holds a query, and then its response.
struct Datagram {
  std::array<char, kMaxUdpResponse> bytes;
  iovec buffer;
  sockaddr_in6 peer;
  alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(in6_pktinfo))> packet_info;

  msghdr receive_header() {
    buffer = {bytes.data(), kMaxQuerySize};
    msghdr header{};
    header.msg_name = &peer;
    header.msg_namelen = sizeof peer;
    header.msg_iov = &buffer;
    header.msg_iovlen = 1;
    header.msg_control = packet_info.data();
    header.msg_controllen = packet_info.size();
    return header;
  }
};

// Keeps the query's destination as the source address, but lets the routing table choose the interface.
void clear_interface(msghdr& header) {
  cmsghdr* control = CMSG_FIRSTHDR(&header);
  if (control == nullptr) return;
  if (control->cmsg_level == IPPROTO_IP)
    reinterpret_cast<in_pktinfo*>(CMSG_DATA(control))->ipi_ifindex = 0;
  else if (auto* info = reinterpret_cast<in6_pktinfo*>(CMSG_DATA(control)); !IN6_IS_ADDR_LINKLOCAL(&info->ipi6_addr))
    info->ipi6_ifindex = 0;
}

// A query that waits for the lookup of a host name.
struct WaitingQuery {
  Datagram datagram;
  mmsghdr received;  // only its lengths are valid
  Clock::time_point deadline;

  bool try_respond(int socket, Handler& handler) {
    const std::string_view response =
        handler.respond({datagram.bytes.data(), received.msg_len}, Transport::kUdp, Clock::now() < deadline);
    if (handler.waiting()) return false;
    msghdr header = datagram.receive_header();
    header.msg_namelen = received.msg_hdr.msg_namelen;
    header.msg_controllen = received.msg_hdr.msg_controllen;
    datagram.buffer.iov_len = response.copy(datagram.bytes.data(), datagram.bytes.size());
    clear_interface(header);
    ::sendmsg(socket, &header, 0);
    return true;
  }
};

void serve_batch(int socket, Handler& handler, std::vector<Datagram>& datagrams, std::list<WaitingQuery>& waiting) {
  std::array<mmsghdr, kBatchSize> messages{};
  for (int i = 0; i < kBatchSize; ++i) messages[i].msg_hdr = datagrams[i].receive_header();
  const int received = ::recvmmsg(socket, messages.data(), kBatchSize, 0, nullptr);
  int responses = 0;
  for (int i = 0; i < received; ++i) {
    Datagram& datagram = datagrams[i];
    const std::string_view response = handler.respond({datagram.bytes.data(), messages[i].msg_len}, Transport::kUdp,
                                                      waiting.size() < kMaxWaitingQueries);
    if (handler.waiting()) waiting.push_back({datagram, messages[i], Clock::now() + kMaxLookupWait});
    if (response.empty()) continue;
    datagram.buffer.iov_len = response.copy(datagram.bytes.data(), datagram.bytes.size());
    clear_interface(messages[i].msg_hdr);
    messages[responses++] = messages[i];
  }
  // A response that cannot be sent is skipped; its client retries.
  for (int sent = 0; sent < responses;) sent += std::max(1, ::sendmmsg(socket, &messages[sent], responses - sent, 0));
}

}  // namespace

void enable_packet_info(int socket) {
  const int on = 1;
  // The IPv6 option also covers IPv4 clients, and fails on an IPv4 socket.
  if (::setsockopt(socket, IPPROTO_IPV6, IPV6_RECVPKTINFO, &on, sizeof on) != 0 &&
      ::setsockopt(socket, IPPROTO_IP, IP_PKTINFO, &on, sizeof on) != 0)
    throw std::system_error(errno, std::generic_category(), "cannot enable IP_PKTINFO on the DNS socket");
}

void serve_udp(int socket, int stop, Handler& handler) {
  std::vector<Datagram> datagrams(kBatchSize);
  std::array<pollfd, 2> events{{{stop, POLLIN, 0}, {socket, POLLIN, 0}}};
  std::list<WaitingQuery> waiting;
  Clock::time_point next_attempt;
  while (events[0].revents == 0) {
    if (::poll(events.data(), events.size(), waiting.empty() ? -1 : int{kLookupPollInterval.count()}) > 0)
      serve_batch(socket, handler, datagrams, waiting);
    if (waiting.empty() || Clock::now() < next_attempt) continue;
    waiting.remove_if([&](WaitingQuery& query) { return query.try_respond(socket, handler); });
    next_attempt = Clock::now() + kLookupPollInterval;
  }
}

}  // namespace gateway::dns
