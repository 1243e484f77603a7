// Any stored value is either rejected or yields an instance that the cache file's format preserves.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>

#include "discovery/record.h"

namespace {

void check_record(const std::string& value) {
  using namespace conclave::internal;
  constexpr const char* kKey = "/services/pay/node1";
  if (const auto adjustment = Override::decode(value)) {
    conclave::Instance instance;
    adjustment->lay_over(instance);
  }
  const auto instance = decode_record(kKey, value);
  if (!instance) return;
  if (instance->port == 0 || instance->address.empty() || record_key(*instance) != kKey) std::abort();
  const auto again = decode_record(kKey, encode_record(*instance));
  if (!again || again->host_port() != instance->host_port() || again->metadata != instance->metadata) std::abort();
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer defines the name.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string text(data, data + size);
  check_record(text);
  // These reach the field readers without a seed corpus.
  check_record(R"({"Addr":"h:1","Metadata":)" + text + "}");
  check_record(R"({"address":"h","port":)" + text + "}");
  check_record(R"({"v":1,"port":1,"address":")" + text + R"("})");
  check_record(R"({"endpoints":[")" + text + R"("]})");
  check_record(R"({"nodes":[{"address":"h:1","metadata":)" + text + "}]}");
  return 0;
}
