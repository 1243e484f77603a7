// Preloaded into a gateway, it resolves names below .test from the directory $TEST_NAMES, in which each file has the
// address of its name. While the file $TEST_RESOLVER_FAULT exists, those lookups return EAI_AGAIN.
#include <dlfcn.h>
#include <netdb.h>
#include <unistd.h>

#include <cstdlib>
#include <fstream>
#include <string>
#include <string_view>

extern "C" __attribute__((visibility("default"))) int getaddrinfo(const char* name, const char* service,
                                                                  const addrinfo* req, addrinfo** pai) {
  static const auto real = reinterpret_cast<decltype(&getaddrinfo)>(::dlsym(RTLD_NEXT, "getaddrinfo"));
  const char* const names = std::getenv("TEST_NAMES");
  const char* const fault = std::getenv("TEST_RESOLVER_FAULT");
  if (names == nullptr || fault == nullptr || name == nullptr || !std::string_view(name).ends_with(".test"))
    return real(name, service, req, pai);
  if (::access(fault, F_OK) == 0) return EAI_AGAIN;
  std::string address;
  if (!(std::ifstream(std::string(names) + "/" + name) >> address)) return EAI_NONAME;
  return real(address.c_str(), service, req, pai);
}
