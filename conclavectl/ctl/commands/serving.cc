#include "ctl/commands/serving.h"

#include <absl/time/clock.h>

#include <filesystem>
#include <fstream>
#include <functional>

#include "ctl/output/failure.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

constexpr std::size_t kPemBytesMax = std::size_t{1} << 20U;

std::string read_pem_file(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  std::string text(kPemBytesMax, '\0');
  file.read(text.data(), static_cast<std::streamsize>(text.size()));
  if (!file.is_open() || file.bad()) throw io_failure("cannot read " + path);
  text.resize(static_cast<std::size_t>(file.gcount()));
  if (!file.eof() || text.find("-----BEGIN") == std::string::npos)
    throw Failure(Exit::kInvalidInput, path + " is not a PEM file");
  return std::string(trim(text)) + "\n";
}

// A pipe, such as that of --tls-key <(COMMAND), can be read only once.
std::function<std::string()> pem_reader(const std::string& path) {
  if (std::error_code ignored; std::filesystem::is_regular_file(path, ignored))
    return [path] { return read_pem_file(path); };
  return [text = read_pem_file(path)] { return text; };
}

}  // namespace

serve::Address read_listen_address(const Arguments& arguments, const std::string& option) {
  const std::string text(trim(arguments.text(option)));
  const std::size_t colon = text.rfind(':');
  if (colon == std::string::npos || text.starts_with("[]") || text.find('/') != std::string::npos)
    throw Failure(Exit::kBadArguments,
                  "--" + option + " must be HOST:PORT, such as 127.0.0.1:8080, or :PORT for all addresses");
  const std::int64_t port = parse_number(text.substr(colon + 1), "the port of --" + option);
  if (port > 65535) throw Failure(Exit::kBadArguments, "the port of --" + option + " must be from 0 to 65535");
  const bool bracketed = text.starts_with('[') && text[colon - 1] == ']';
  return {.host = bracketed ? text.substr(1, colon - 2) : text.substr(0, colon),
          .port = static_cast<std::uint16_t>(port)};
}

serve::ListenOptions read_listen_options(const Arguments& arguments) {
  serve::ListenOptions listen{.address = read_listen_address(arguments, "listen")};
  if (arguments.given("tls-cert") != arguments.given("tls-key"))
    throw Failure(Exit::kBadArguments, "--tls-cert and --tls-key must be used together");
  if (arguments.given("tls-cert")) {
    const auto certificate = pem_reader(arguments.text("tls-cert"));
    const auto key = pem_reader(arguments.text("tls-key"));
    const auto read = [certificate, key] { return serve::KeyPair{certificate(), key()}; };
    listen.tls = serve::TlsOptions{.pair = read(), .reread = read, .log = log_with_time};
  }
  return listen;
}

std::vector<std::string> read_allowed_hosts(const Arguments& arguments) {
  std::vector<std::string> hosts = arguments.list("allow-host");
  for (const std::string& host : hosts) {
    if (host.find_first_of("/*") != std::string::npos)
      throw Failure(Exit::kBadArguments, "--allow-host takes host names such as conclave.example.com, not " + host);
  }
  if (const std::string own = read_listen_address(arguments, "listen").host; !own.empty()) hosts.push_back(own);
  return hosts;
}

void warn_if_exposed(const serve::HttpServer& server, const std::string& name) {
  if (server.is_exposed())
    warn("other hosts can reach the " + name + " without TLS; use --tls-cert and --tls-key, or a proxy with TLS");
}

void log_with_time(const std::string& line) {
  print_diagnostic(absl::FormatTime("%FT%TZ ", absl::Now(), absl::UTCTimeZone()) + line);
}

}  // namespace ctl
