// A gRPC server that registers itself as an instance of the service "quotes", and drains on SIGINT or SIGTERM.
//
//   quote_server ADDRESS PORT
#include <conclave/conclave.h>
#include <grpcpp/grpcpp.h>
#include <quotes.grpc.pb.h>

#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <stdexcept>
#include <string>

using namespace std::chrono_literals;

namespace {

class QuoteService final : public shop::Quotes::Service {
  grpc::Status GetQuote(grpc::ServerContext* /*context*/, const shop::QuoteRequest* request,
                        shop::Quote* quote) override {
    quote->set_cents(std::uint64_t{250} * request->quantity());
    return grpc::Status::OK;
  }
};

}  // namespace

int main(int argc, char** argv) try {
  conclave::ShutdownSignal shutdown;  // before gRPC starts its threads
  const int port = argc == 3 ? std::stoi(argv[2]) : 0;
  if (port < 1 || port > 65535) throw std::invalid_argument("usage: quote_server ADDRESS PORT");
  const conclave::Instance own{.address = argv[1], .port = static_cast<std::uint16_t>(port)};

  QuoteService service;
  grpc::ServerBuilder builder;
  builder.AddChannelArgument(GRPC_ARG_ALLOW_REUSEPORT, 0);  // a port in use is an error
  builder.AddListeningPort(own.host_port(), grpc::InsecureServerCredentials()).RegisterService(&service);
  const auto server = builder.BuildAndStart();
  if (!server) throw std::runtime_error("cannot listen on " + own.host_port());

  // Register only once the port is open.
  const auto client = conclave::Client::open(conclave::ClientOptions::from_environment().or_throw()).or_throw();
  conclave::Registry registry{client, {.ttl = 10s}};
  const auto report = [](conclave::RegistrationState, const std::string& why) { std::cout << why << std::endl; };
  auto self =
      registry.add({.service = "quotes", .address = own.address, .port = own.port, .on_state = report}).or_throw();

  // Keep serving until clients have stopped picking this instance, and then finish the calls in flight.
  shutdown.wait();
  if (const auto gone = self.drain({.grace = 3s}); !gone)
    std::cerr << "drain failed: " << to_string(gone.error()) << '\n';
  server->Shutdown(std::chrono::system_clock::now() + 10s);
  return 0;
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
