#include "member.h"

#include <dirent.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <poll.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <fstream>
#include <iterator>
#include <string_view>
#include <utility>

namespace conclave::testing {

namespace {

constexpr std::chrono::seconds kLookMax{1};

std::string url(std::uint16_t port) { return "http://127.0.0.1:" + std::to_string(port); }

// Waits at most until then; false: nothing came.
bool wait_for(int fd, short events, Deadline until) {
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - std::chrono::steady_clock::now()).count();
  pollfd wait{fd, events, 0};
  return left > 0 && ::poll(&wait, 1, static_cast<int>(left)) == 1;
}

// The inode of the loopback socket that is bound to `from` and connected to `to`; 0: there is none. The kernel is asked
// for this one: where many connections have been, /proc/net/tcp takes so long that peers give up dialling.
std::uint32_t inode_of(std::uint16_t from, std::uint16_t to) {
  struct {
    nlmsghdr head{};
    inet_diag_req_v2 what{};
  } request;
  request.head.nlmsg_len = sizeof request;
  request.head.nlmsg_type = SOCK_DIAG_BY_FAMILY;
  request.head.nlmsg_flags = NLM_F_REQUEST;
  request.what.sdiag_family = AF_INET;
  request.what.sdiag_protocol = IPPROTO_TCP;
  request.what.idiag_states = ~0U;
  request.what.id.idiag_sport = htons(from);
  request.what.id.idiag_dport = htons(to);
  request.what.id.idiag_src[0] = request.what.id.idiag_dst[0] = htonl(INADDR_LOOPBACK);
  request.what.id.idiag_cookie[0] = request.what.id.idiag_cookie[1] = INET_DIAG_NOCOOKIE;
  struct {
    nlmsghdr head{};
    inet_diag_msg socket{};
    char more[4096];
  } answer;
  const int fd = ::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
  const bool answered = ::send(fd, &request, sizeof request, 0) == static_cast<ssize_t>(sizeof request) &&
                        ::recv(fd, &answer, sizeof answer, 0) > 0 && answer.head.nlmsg_type == SOCK_DIAG_BY_FAMILY;
  ::close(fd);
  return answered ? answer.socket.idiag_inode : 0;
}

}  // namespace

// Of HTTP/1.0, whose answers end with the connection.
std::optional<HttpAnswer> ask(std::uint16_t port, const std::string& path, const std::string& body, Deadline until) {
  std::string request =
      (body.empty() ? "GET " : "POST ") + path + " HTTP/1.0\r\nHost: localhost\r\nConnection: close\r\n";
  if (!body.empty())
    request += "Content-Type: application/json\r\nContent-Length: " + std::to_string(body.size()) + "\r\n";
  request += "\r\n" + body;
  const int fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const sockaddr_in address = loopback(port);
  std::string answer;
  if (::connect(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0 &&
      ::send(fd, request.data(), request.size(), MSG_NOSIGNAL) == static_cast<ssize_t>(request.size())) {
    char piece[4096];
    while (wait_for(fd, POLLIN, until)) {
      const ssize_t got = ::recv(fd, piece, sizeof piece, 0);
      if (got <= 0) break;
      answer.append(piece, static_cast<std::size_t>(got));
    }
  }
  ::close(fd);
  int status = 0;
  const auto head = answer.find("\r\n\r\n");
  if (head == std::string::npos || std::sscanf(answer.c_str(), "HTTP/1.%*d %d", &status) != 1) return std::nullopt;
  return HttpAnswer{status, answer.substr(head + 4)};
}

Member::Member(Wires& wires, int number, std::string folder)
    : wires_(wires),
      number_(number),
      folder_(std::move(folder)),
      client_door_(wires.add(number, false)),
      peer_door_(wires.add(number, true)),
      endpoint_(url(wires.port(client_door_))),
      peer_url_(url(wires.port(peer_door_))) {}

Member::~Member() { end(SIGKILL); }

std::string Member::log() const {
  std::ifstream file(folder_ + "/log");
  return {std::istreambuf_iterator<char>(file), {}};
}

bool Member::owns(std::uint16_t from, std::uint16_t to) const {
  const std::uint32_t inode = inode_of(from, to);
  const std::string folder = "/proc/" + std::to_string(process_.id()) + "/fd";
  DIR* open = inode == 0 || !running() ? nullptr : ::opendir(folder.c_str());
  if (open == nullptr) return false;
  const std::string socket = "socket:[" + std::to_string(inode) + "]";
  bool found = false;
  while (const dirent* entry = ::readdir(open)) {
    char target[64] = {};
    if (::readlinkat(::dirfd(open), entry->d_name, target, sizeof target - 1) < 0) continue;
    found = found || socket == target;
  }
  ::closedir(open);
  return found;
}

void Member::spawn(const std::vector<std::string>& command) {
  std::vector<std::string> arguments = command;
  arguments.insert(arguments.begin() + 1,
                   {"--name=" + name(), "--data-dir=" + data(), "--listen-client-urls=" + url(port_.number()),
                    "--advertise-client-urls=" + endpoint_, "--listen-peer-urls=" + url(peer_port_.number()),
                    "--initial-advertise-peer-urls=" + peer_url_});
  wires_.run([&] { process_.start(arguments, folder_ + "/log"); });  // that thread lives as long as the cluster
  wires_.open(peer_door_, peer_port_.number());
  admitted_ = false;
}

// Clients are let in with the first answer: until then they are refused, as they would be without a door.
Member::Look Member::look() {
  const auto answer = ask(port_.number(), "/health", {}, std::chrono::steady_clock::now() + kLookMax);
  if (answer) {
    if (!std::exchange(admitted_, true)) wires_.open(client_door_, port_.number());
    return answer->status == 200 ? Look::kServes : Look::kAnswers;
  }
  return process_.exited() ? Look::kEnded : Look::kNotYet;
}

void Member::end(int signal) {
  if (!running()) return;
  wires_.shut(client_door_);
  wires_.shut(peer_door_);
  process_.end(signal);
  wires_.hang_up(number_);
}

Result<internal::Json> Member::call(const std::string& path, const internal::Json& body, Deadline until) const {
  const auto answer = ask(port_.number(), path, body.dump(), until);
  if (!answer) return fail(Code::kUnavailable, name() + " does not respond", Outcome::kMayHaveHappened);
  auto parsed = internal::Json::parse(answer->body);
  if (!parsed) return fail(std::move(parsed.error()));
  if (answer->status == 200) return parsed;
  const auto code = static_cast<Code>((*parsed)["code"].integer());
  return fail(Error{
      .code = code, .outcome = usual_outcome(code), .message = (*parsed)["message"].text(), .endpoint = endpoint_});
}

}  // namespace conclave::testing
