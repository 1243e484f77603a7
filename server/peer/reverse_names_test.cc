#include "peer/reverse_names.h"

#include <gmock/gmock.h>

#include <sstream>

namespace peer {
namespace {

using namespace std::string_literals;

TEST(ReverseNames, ReadsEveryLineAndAliasOfAHostsFile) {
  const auto names = [](const std::string& address) {
    std::istringstream file("# 10.0.0.1 off\n\n10.0.0.1\ta b # c\n10.0.0.11 d\na00:1:: e\n 10.0.0.1 f.example.\r\n");
    return names_in_hosts_file(file, address);
  };
  EXPECT_THAT(names("\12\0\0\1"s), testing::ElementsAre("a", "b", "f.example"));
  EXPECT_THAT(names("\12\0\0\1"s + std::string(12, '\0')), testing::ElementsAre("e"));
}

TEST(ReverseNames, QueriesTheReversedAddress) {
  EXPECT_EQ(ptr_query_name("\xc0\0\2\1"s), "1.2.0.192.in-addr.arpa");
  EXPECT_EQ(ptr_query_name("\x20\x01\x0d\xb8" + std::string(11, '\0') + "\x1f"),
            "f.1.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.8.b.d.0.1.0.0.2.ip6.arpa");
}

TEST(ReverseNames, ReadsEveryPtrRecord) {
  constexpr char kCname = 5;
  constexpr char kPtr = 12;
  const auto record = [](char type, const std::string& name) {
    return "\1q\0\0"s + type + "\0\1\0\0\0\0\0"s + static_cast<char>(name.size() + 1) + name + '\0';
  };
  const std::string response = "\0\0\x81\x80\0\0\0\4\0\0\0\0"s + record(kCname, "\5alias") + record(kPtr, "\1a\3svc") +
                               record(kPtr, "\7x.peers") + record(kPtr, "\1b\5peers");
  EXPECT_THAT(names_in_ptr_response(response), testing::ElementsAre("a.svc", "b.peers"));
  for (size_t size = 0; size < response.size(); ++size) {
    EXPECT_THAT(names_in_ptr_response(response.substr(0, size)), testing::IsEmpty());
  }
}

}  // namespace
}  // namespace peer
