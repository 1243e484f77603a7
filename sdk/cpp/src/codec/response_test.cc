#include "codec/response.h"

#include <gtest/gtest.h>

#include <random>
#include <string>
#include <vector>

#include "support/response_oracle.h"

namespace conclave::inline v1::internal::response_test {
namespace {

const std::string range_text =
    R"({"count":"2","header":{"cluster_id":"18446744073709551615","member_id":"4","revision":"7","raft_term":3},"kvs":[)"
    R"({"key":"cC9h","create_revision":"2","mod_revision":"5","version":"3","value":"/wA=","lease":"-9"}, )"
    R"({"key":"cC9i"}],"more":true,"future":[{"text":"a b"},[],false,null,-12]})";
const std::string txn_text =
    R"({"responses":[{"response_put":{"header":{"revision":"8"},"prev_kv":{"key":"cC9h"}}},)"
    R"({"response_txn":{"header":{},"responses":[{"response_range":{"kvs":[{"key":"cC9i"}],"count":1}}]}},)"
    R"({"response_delete_range":{"deleted":"1","prev_kvs":[{"key":"cC9j"}]}}],)"
    R"("succeeded":true,"header":{"revision":"9"}})";
const std::string envelope_text = R"({"response_txn":)" + txn_text +
                                  R"(,"identity":{"client":"SUQ=","sequence":"5"},"incomplete":true,)"
                                  R"("header":{"revision":"11"}})";

Response decoded(const std::string& text, const Method& route) { return decode_response(text, route).value(); }

TEST(Response, DecodesARange) {
  Response response = decoded(range_text, method::kRange);
  EXPECT_TRUE(response.is_success);
  EXPECT_EQ(response.header, (ResponseHeader{UINT64_MAX, 4, Revision{7}, 3}));
  const RangeResult range = take_range(response, KeySpace("p/"));
  const std::vector<KeyValue> expected = {{.key = "a",
                                           .value = std::string("\xff\0", 2),
                                           .create_revision = Revision{2},
                                           .mod_revision = Revision{5},
                                           .version = 3,
                                           .lease = LeaseId{-9}},
                                          {.key = "b"}};
  EXPECT_EQ(range.kvs, expected);
  EXPECT_TRUE(range.more);
  EXPECT_EQ(range.count, 2);
  EXPECT_EQ(range.revision, Revision{7});
}

TEST(Response, DecodesAPutAndADelete) {
  Response put = decoded(R"({"header":{"revision":"3"},"prev_kv":{"key":"cC9h","version":"1"}})", method::kPut);
  EXPECT_EQ(take_put(put, KeySpace("p/")).previous, (KeyValue{.key = "a", .version = 1}));
  put = decoded(R"({"header":{"revision":"3"},"prev_kv":null})", method::kPut);
  EXPECT_EQ(response_oracle::Printer()(take_put(put, KeySpace())), "put(3 )");
  Response del = decoded(R"({"header":{"revision":"4"},"deleted":"2","prev_kvs":[{"key":"cC9h"}]})", method::kDelete);
  EXPECT_EQ(response_oracle::Printer()(take_delete(del, KeySpace("p/"))), "delete(4 2 kv(YQ==  0 0 0 0 ))");
}

TEST(Response, GivesANestedTransactionTheRevisionOfItsParent) {
  Response response = decoded(txn_text, method::kTxn);
  EXPECT_EQ(response_oracle::Printer()(take_txn(response, KeySpace("p/")).or_throw()),
            "txn(9 1 put(8 kv(YQ==  0 0 0 0 ))txn(9 0 range(0 1 0 kv(Yg==  0 0 0 0 )))delete(0 1 kv(Yw==  0 0 0 0 )))");
}

TEST(Response, OpensAnEnvelope) {
  Response response = decoded(envelope_text, method::kOnceWrite);
  EXPECT_EQ(response.envelope.client, "SUQ=");
  EXPECT_EQ(response.envelope.sequence, 5U);
  EXPECT_TRUE(response.envelope.applied && response.envelope.incomplete);
  const TxnResult txn = take_txn(response, KeySpace()).or_throw();
  EXPECT_EQ(txn.revision, Revision{11});
  EXPECT_EQ(txn.results.at(1).txn()->revision, Revision{11});

  const Response grant = decoded(R"({"header":{},"response_lease_grant": {"TTL":"10"} })", method::kOnceWrite);
  EXPECT_TRUE(grant.envelope.applied);
  EXPECT_EQ(grant.json["TTL"].integer(), 10);
  EXPECT_FALSE(decoded(R"({"header":{},"identity":{"sequence":"5"}})", method::kAbandon).envelope.applied);
}

TEST(Response, ReportsAnUnknownResultAsUncertain) {
  for (const char* result : {R"({"response_moon":{}})", "7", R"({"response_txn":{"responses":[{}]}})"}) {
    Response response = decoded(R"({"header":{},"responses":[)" + std::string(result) + "]}", method::kTxn);
    EXPECT_TRUE(response.is_success) << result;
    const auto txn = take_txn(response, KeySpace());
    ASSERT_FALSE(txn) << result;
    EXPECT_EQ(txn.error().code, Code::kInternal);
    EXPECT_EQ(txn.error().outcome, Outcome::kMayHaveHappened);
  }
}

TEST(Response, IsASuccessOnlyWithAHeaderAndWithoutAnError) {
  for (const Method& route : {method::kPut, method::kOnceWrite, method::kStatus}) {
    for (const char* text :
         {"{}", "[]", "7", R"({"header":"x"})", R"({"code":14,"message":"m"})",
          R"({"header":{},"code":14,"message":"m"})", R"({"header":{},"error":{"code":14,"message":"m"}})"})
      EXPECT_FALSE(decoded(text, route).is_success) << text;
    EXPECT_TRUE(decoded(R"({"header":{},"code":0})", route).is_success);
  }
}

TEST(Response, ReadsUnusualText) {
  for (const char* kv :
       {R"({"key":"YQ==","future":1.5e1})", R"({"key":"YQ==","version":0})", R"({"key":"Y\u0051=="})",
        R"({"\u006bey":"YQ==","note":"a\"b\\"})", "{/* key */ \"key\" : \"YQ==\",\"\xff\":\"\xc3\xa4\"}",
        R"({"key":"YQ==","value":"not base64","lease":99999999999999999999,"version":[1]})"}) {
    Response response = decoded(R"({"kvs":[)" + std::string(kv) + "]}", method::kRange);
    EXPECT_EQ(take_range(response, KeySpace()).kvs, std::vector{KeyValue{.key = "a"}}) << kv;
  }
}

TEST(Response, ReadsNumbersOfEveryLength) {
  for (const std::int64_t count : {INT64_C(0), INT64_C(-1), INT64_C(999999999999999999), INT64_MAX, INT64_MIN}) {
    for (const std::string& text : {std::to_string(count), '"' + std::to_string(count) + '"'})
      EXPECT_EQ(decoded(R"({"count":)" + text + '}', method::kRange).result.range()->count, count) << text;
  }
  EXPECT_EQ(decoded(R"({"count":"9223372036854775808"})", method::kRange).result.range()->count, 0);
}

TEST(Response, RejectsInvalidText) {
  for (const char* text : {"<html>Bad Gateway</html>", "{} {}", R"({"count":01})", R"({"kvs":[{},]})",
                           "{\"kvs\":[{\"key\":\"Y\nQ=\"}]}", R"({"a":"\x"})", R"({"more":truer})"})
    EXPECT_FALSE(decode_response(text, method::kRange)) << text;
  for (std::size_t size = 0; size < envelope_text.size(); ++size)
    EXPECT_FALSE(decode_response(envelope_text.substr(0, size), method::kOnceWrite)) << size;
}

TEST(Response, LimitsNesting) {
  const auto nested = [](std::size_t depth) {
    return R"({"a":)" + std::string(depth, '[') + std::string(depth, ']') + '}';
  };
  EXPECT_TRUE(decode_response(nested(Json::kDepthMax - 1), method::kTxn));
  EXPECT_FALSE(decode_response(nested(Json::kDepthMax), method::kTxn));
  std::string transactions;
  for (int i = 0; i < 100000; ++i) transactions += R"({"responses":[{"response_txn":)";
  EXPECT_FALSE(decode_response(transactions, method::kTxn));
}

TEST(Response, AgreesWithTheLibraryOnCorruptText) {
  constexpr std::string_view kBytes("\"\\{}[],:0-.e =A/\n\0\x80", 19);
  std::mt19937 random(1);
  int accepted = 0;
  for (int round = 0; round < 10000; ++round) {
    std::string text = round % 3 == 0 ? range_text : round % 3 == 1 ? txn_text : envelope_text;
    for (auto edits = 1 + random() % 2; edits > 0; --edits) {
      const auto at = random() % text.size();
      const auto removed = random() % 2;
      text.replace(at, removed, random() % 2, kBytes[random() % kBytes.size()]);
    }
    ASSERT_EQ(response_oracle::disagreement(text), "") << text;
    accepted += decode_response(text, method::kTxn) ? 1 : 0;
  }
  EXPECT_GT(accepted, 1000);
}

}  // namespace
}  // namespace conclave::inline v1::internal::response_test
