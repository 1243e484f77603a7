// A gRPC client that spreads about 100 calls per second over the instances of the service "quotes". Each call gets one
// attempt. Every second, it prints how many calls each instance served, and how many failed.
//
//   quote_client
#include <conclave/conclave.h>
#include <grpcpp/grpcpp.h>
#include <quotes.grpc.pb.h>

#include <chrono>
#include <iostream>
#include <map>
#include <memory>
#include <string>
#include <thread>

#include "connection_cache.h"

using namespace std::chrono_literals;

namespace {

std::shared_ptr<grpc::Channel> open_channel(const conclave::Instance& instance) {
  grpc::ChannelArguments arguments;
  // Channels to one address would otherwise share a connection, and the delay before it is opened again.
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 5000);  // after a network fault; the default is two minutes
  return grpc::CreateCustomChannel(instance.host_port(), grpc::InsecureChannelCredentials(), arguments);
}

bool is_down(grpc::Channel& channel) {
  return channel.GetState(/*try_to_connect=*/true) == GRPC_CHANNEL_TRANSIENT_FAILURE;
}

// Returns the address of the instance that served the call.
conclave::Result<std::string> get_quote(ConnectionCache<grpc::Channel>& channels) {
  auto target = channels.pick();
  if (!target) return conclave::fail(target.error());
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + 3s);
  shop::QuoteRequest request;
  request.set_quantity(2);
  shop::Quote quote;
  const grpc::Status status = shop::Quotes::Stub(target->connection).GetQuote(&context, request, &quote);
  if (status.ok()) return target->pick.instance().host_port();
  // Any instance would return an error such as INVALID_ARGUMENT, so that must not eject this one. UNIMPLEMENTED can
  // come from another service that has taken the port of a crashed instance.
  const grpc::StatusCode code = status.error_code();
  if (code == grpc::UNAVAILABLE || code == grpc::DEADLINE_EXCEEDED || code == grpc::UNIMPLEMENTED)
    target->pick.failed();
  return conclave::fail(conclave::Code::kUnavailable, status.error_message());
}

}  // namespace

int main() try {
  conclave::ShutdownSignal shutdown;  // before gRPC starts its threads
  const auto client = conclave::Client::open(conclave::ClientOptions::from_environment().or_throw()).or_throw();
  const auto quotes = conclave::Discovery::open(client, {.service = "quotes"}).or_throw();
  quotes.wait_ready({.timeout = 10s}).or_throw();
  ConnectionCache<grpc::Channel> channels(quotes, open_channel, is_down);

  while (!shutdown.token().stop_requested()) {
    std::map<std::string, int> served;
    int failed = 0;
    for (const auto end = std::chrono::steady_clock::now() + 1s; std::chrono::steady_clock::now() < end;) {
      if (const auto address = get_quote(channels)) {
        ++served[*address];
      } else if (failed++ == 0) {
        std::cerr << address.error().message << '\n';
      }
      std::this_thread::sleep_for(10ms);
    }
    for (const auto& [address, calls] : served) std::cout << address << '=' << calls << ' ';
    std::cout << "failed=" << failed << std::endl;
  }
  return 0;
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
