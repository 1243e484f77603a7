#include "once/identity.h"

#include <gtest/gtest.h>

#include "once/entries_test.h"

namespace once {
namespace {

TEST(Identity, AClientIdIsSixteenLittleEndianBytes) {
  const Bytes encoded = encode({.index = 7, .random = 0x0102030405060708});
  EXPECT_EQ(encoded, Bytes("\7\0\0\0\0\0\0\0\10\7\6\5\4\3\2\1", 16));
  const ClientId decoded = decode_client_id(encoded).value_or(ClientId{});
  EXPECT_EQ(decoded.index, 7);
  EXPECT_EQ(decoded.random, 0x0102030405060708U);
  for (const Bytes& other : {Bytes(), encoded.substr(1), encoded + "x"}) EXPECT_FALSE(decode_client_id(other));
}

TEST(Identity, AcceptsTheWholeWindow) {
  for (const auto& valid : {test::identity("c", 1, 1), test::identity("c", 4105, 10, {10, 11, 4105}),
                            test::identity("c", UINT64_MAX, UINT64_MAX - 1, {UINT64_MAX - 1})}) {
    EXPECT_TRUE(check_identity(valid)) << valid.ShortDebugString();
  }
}

TEST(Identity, RefusesMissingOutlyingAndUnorderedNumbers) {
  for (const auto& invalid :
       {test::identity("", 1, 1), test::identity("c", 0, 1), test::identity("c", 1, 0), test::identity("c", 9, 10),
        test::identity("c", 4106, 10), test::identity("c", 1, UINT64_MAX), test::identity("c", 10, 10, {9}),
        test::identity("c", 10, 10, {4106}), test::identity("c", 10, 10, {12, 11}),
        test::identity("c", 10, 10, {11, 11})}) {
    const Status checked = check_identity(invalid);
    ASSERT_FALSE(checked) << invalid.ShortDebugString();
    EXPECT_EQ(checked.error().code, Code::kInvalidArgument);
  }
}

}  // namespace
}  // namespace once
