#include "probe/networks.h"

#include <gtest/gtest.h>

namespace probe {
namespace {

TEST(Networks, AllowsEverySpellingOfAListedAddressAndNoOther) {
  const auto networks = Networks::parse("10.0.0.0/9,fd00::/64").or_throw();
  for (const char* address :
       {"10.0.0.0", "10.127.255.255", "::ffff:10.0.0.1", "::FFFF:a00:1", "10.1", "0xa000001", "012.0.0.1", "fd00::1"})
    EXPECT_TRUE(networks.allows(address)) << address;
  for (const char* address : {"10.128.0.0", "9.255.255.255", "010.0.0.1", "::10.0.0.1", "fd00:0:0:1::", "",
                              "10.0.0.1.test", "10.0.0.1 x", "localhost"})
    EXPECT_FALSE(networks.allows(address)) << address;
  EXPECT_FALSE(Networks::parse("::/0")->allows("::ffff:10.0.0.1"));
  EXPECT_FALSE(Networks::parse("0.0.0.0/0")->allows("::1"));
  EXPECT_FALSE(Networks::parse("")->allows("127.0.0.1"));
}

TEST(Networks, NeverAllowsLinkLocalMulticastOrUnspecifiedAddresses) {
  const auto all = Networks::parse("0.0.0.0/0,::/0").or_throw();
  for (const char* address : {"169.254.0.1", "::ffff:169.254.0.1", "::169.254.0.1", "64:ff9b::a9fe:1", "0xa9fe0001",
                              "2851995649", "0251.0376.1", "fe80::1", "febf::1%lo", "[fe80::1]", "fd00:ec2::1", "0",
                              "::", "::ffff:0.0.0.0", "239.0.0.1", "255.255.255.255", "ff02::1"}) {
    EXPECT_TRUE(is_ip_address(address)) << address;
    EXPECT_FALSE(all.allows(address)) << address;
  }
  for (const char* address : {"169.253.255.255", "169.255.0.0", "::1"}) EXPECT_TRUE(all.allows(address)) << address;
}

TEST(Networks, ParsesOnlyUnambiguousText) {
  EXPECT_EQ(Networks::parse("FD00:0::1/64, 10.1.2.3/8,::ffff:10.0.0.0/104")->text(), "10.0.0.0/8,fd00::/64");
  for (const char* text : {"10.0.0.0", "10/8", "010.0.0.0/8", "10.0.0.0/33", "10.0.0.0/", "10.0.0.0/-0", "::/129",
                           "10.0.0.0/8,", "10.0.0.0/8/8", "host/8", "169.254.0.0/16", "fe80::/64"})
    EXPECT_FALSE(Networks::parse(text)) << text;
}

TEST(Networks, ComparesHostsInAnySpelling) {
  EXPECT_TRUE(is_same_host("Web.Test.", "web.test"));
  EXPECT_TRUE(is_same_host("::ffff:7f00:1", "127.1"));
  EXPECT_FALSE(is_same_host("127.0.0.1", "127.0.0.2"));
  for (const char* host : {"LOCALHOST.", "a.localhost", "127.9.9.9", "0::1", "0.0.0.0", "::"})
    EXPECT_TRUE(is_local_host(host)) << host;
  for (const char* host : {"127.test", "localhost.test", "10.0.0.1"}) EXPECT_FALSE(is_local_host(host)) << host;
}

}  // namespace
}  // namespace probe
