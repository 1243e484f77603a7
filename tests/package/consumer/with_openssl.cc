// An application that configures OpenSSL on the first line of main, and exits while a TLS client is running.
//   with_openssl sdk|application    which of the two initializes OpenSSL
#include <conclave/conclave.h>
#include <openssl/crypto.h>
#include <unistd.h>

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <string_view>
#include <thread>

namespace {

bool transport_is_running() {
  for (const auto& task : std::filesystem::directory_iterator("/proc/self/task")) {
    std::string name;
    std::ifstream(task.path() / "comm") >> name;
    if (name == "conclave-io" || name == "conclave-tls") return true;
  }
  return false;
}

void expect_stopped_transport() {
  for (int i = 0; transport_is_running(); ++i) {  // /proc lists a joined thread for a moment longer
    if (i == 500) ::_exit(4);
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
}

}  // namespace

int main(int argc, char** argv) {
  const int accepted = CRYPTO_set_mem_functions(
      [](std::size_t size, const char*, int) { return std::malloc(size); },
      [](void* block, std::size_t size, const char*, int) { return std::realloc(block, size); },
      [](void* block, const char*, int) { std::free(block); });
  if (accepted != 1) return 1;
  if (argc != 2) return 2;
  const bool by_application = std::string_view(argv[1]) == "application";

  const auto plain = conclave::Client::open({.endpoints = {"http://127.0.0.1:1"}}).or_throw();
  if (by_application) OPENSSL_init_crypto(OPENSSL_INIT_LOAD_CONFIG, nullptr);
  const auto tls = conclave::Client::open({.endpoints = {"https://127.0.0.1:1"}}).or_throw();
  // These run when OpenSSL cleans up, which it must not do at all if the SDK has initialized it.
  if (by_application) {
    OPENSSL_atexit(&expect_stopped_transport);
  } else {
    OPENSSL_atexit([] { ::_exit(3); });
  }
  std::exit(0);
}
