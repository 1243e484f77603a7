#include "gateway/dns/dns_server.h"

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

#include <cerrno>
#include <stop_token>
#include <system_error>
#include <thread>

#include "gateway/dns/handler.h"
#include "gateway/dns/transport.h"
#include "serve/descriptor.h"

namespace gateway {

// Each transport has its own thread and handler, so large TCP responses do not delay UDP.
class DnsServer::Impl {
 public:
  explicit Impl(DnsOptions options)
      : address_(options.listen), hosts_(options), udp_handler_(options, hosts_), tcp_handler_(options, hosts_) {
    if (stop_.get() < 0) throw std::system_error(errno, std::generic_category(), "cannot start the DNS server");
    open_sockets();
    dns::enable_packet_info(udp_.get());
    udp_thread_ = start([this] { dns::serve_udp(udp_.get(), stop_.get(), udp_handler_); });
    tcp_thread_ = start([this] { dns::serve_tcp(tcp_.get(), stop_.get(), tcp_handler_); });
    check_thread_ = start([this, options = std::move(options)] { check_services(options); });
  }

  const serve::Address& address() const { return address_; }

  std::map<std::string, std::uint64_t> queries() const {
    std::map<std::string, std::uint64_t> by_result;
    udp_handler_.add_counts(by_result);
    tcp_handler_.add_counts(by_result);
    return by_result;
  }

 private:
  // With port 0, the port that the kernel chooses for TCP may be in use for UDP.
  void open_sockets() {
    constexpr int kMaxAttempts = 32;
    for (int attempt = 1;; ++attempt) {
      const serve::Listener tcp = serve::open_listener(address_, SOCK_STREAM);
      tcp_ = serve::Descriptor(tcp.descriptor);
      try {
        udp_ = serve::Descriptor(serve::open_listener(tcp.address, SOCK_DGRAM).descriptor);
        address_ = tcp.address;
        return;
      } catch (const std::system_error& error) {
        if (address_.port != 0 || error.code() != std::errc::address_in_use || attempt == kMaxAttempts) throw;
      }
    }
  }

  // No query can carry an invalid name, so the services that have changed are checked every second.
  void check_services(const DnsOptions& options) const {
    dns::Warnings warnings(options);
    const std::string domain = dns::normalize_domain(options.domain);
    Index checked = 0;
    for (pollfd stop{stop_.get(), POLLIN, 0}; ::poll(&stop, 1, 1000) <= 0;) {
      const std::shared_ptr<const Catalog> catalog = options.catalog();
      if (!catalog) continue;
      for (const Service& service : catalog->services())
        if (service.index > checked) dns::check_names(service, domain, warnings);
      checked = catalog->index();
    }
  }

  std::jthread start(std::function<void()> loop) const {
    return std::jthread([loop = std::move(loop), stop = stop_.get()](const std::stop_token& token) {
      const std::stop_callback wake(token, [stop] { ::eventfd_write(stop, 1); });
      loop();
    });
  }

  serve::Address address_;
  dns::HostCache hosts_;
  dns::Handler udp_handler_;
  dns::Handler tcp_handler_;
  serve::Descriptor udp_;
  serve::Descriptor tcp_;
  serve::Descriptor stop_{::eventfd(0, EFD_CLOEXEC)};
  std::jthread udp_thread_;
  std::jthread tcp_thread_;
  std::jthread check_thread_;
};

DnsServer::DnsServer(DnsOptions options) : impl_(std::make_unique<Impl>(std::move(options))) {}
DnsServer::~DnsServer() = default;

const serve::Address& DnsServer::address() const { return impl_->address(); }
std::map<std::string, std::uint64_t> DnsServer::queries() const { return impl_->queries(); }

}  // namespace gateway
