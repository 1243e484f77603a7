#include <gtest/gtest.h>
#include <openssl/evp.h>

#include "auth/password.h"
#include "auth/password_cache.h"
#include "auth/sessions.h"

namespace auth {
namespace {

using namespace std::chrono_literals;

struct CountingRandom final : Random {
  uint64_t next() override { return ++count * 0x9e3779b97f4a7c15; }
  uint64_t count = 0;
};

std::string base64_of(const std::string& bytes) {
  std::string text(bytes.size() * 2 + 4, '\0');
  text.resize(EVP_EncodeBlock(reinterpret_cast<unsigned char*>(text.data()),
                              reinterpret_cast<const unsigned char*>(bytes.data()), static_cast<int>(bytes.size())));
  return text;
}

TEST(Password, OnlyTheWholePasswordMatches) {
  CountingRandom random;
  const std::string password(kPasswordBytesMax, 'p');
  const std::string hash = *hash_password(password, new_salt(4, random));
  EXPECT_TRUE(hash.starts_with("$2b$04$"));
  EXPECT_TRUE(verify_password(password, hash));
  EXPECT_FALSE(verify_password(password + "p", hash));
  EXPECT_FALSE(verify_password(password.substr(1), hash));
  EXPECT_FALSE(verify_password(std::string("a\0b", 3), *hash_password("a", new_salt(4, random))));
  EXPECT_FALSE(verify_password("", new_salt(4, random)));
  EXPECT_FALSE(verify_password("", ""));
  EXPECT_FALSE(check_password(password + "p"));
}

TEST(Password, AcceptsOnlyBcryptHashesFromClients) {
  CountingRandom random;
  std::string hash = *hash_password("secret", new_salt(4, random));
  hash[2] = 'a';  // the prefix that Go writes
  EXPECT_TRUE(verify_password("secret", decode_password_hash(base64_of(hash)).value()));
  EXPECT_FALSE(decode_password_hash(hash));
  EXPECT_FALSE(decode_password_hash(base64_of("$1$" + hash.substr(3))));
  EXPECT_FALSE(decode_password_hash(base64_of("$2a$99" + hash.substr(6))));
}

TEST(PasswordCache, VerifiesEachCombinationOnce) {
  CountingRandom random;
  PasswordCache cache(random);
  int hashes = 0;
  const auto right = [&] { return ++hashes > 0; };
  const auto wrong = [&] { return ++hashes < 0; };
  for (int round = 0; round < 2; ++round) {
    EXPECT_TRUE(cache.check("app", "hash", "secret", right));
    EXPECT_FALSE(cache.check("app", "hash", "guess", wrong));
    EXPECT_FALSE(cache.check("app", "changed", "secret", wrong));
    EXPECT_FALSE(cache.check("other", "hash", "secret", wrong));
    EXPECT_FALSE(cache.check("app", "", "hashsecret", wrong));
    EXPECT_EQ(hashes, 5);
  }
  for (size_t i = 0; i < PasswordCache::kCapacity; ++i) cache.check("app", "hash", std::to_string(i), wrong);
  EXPECT_FALSE(cache.check("app", "hash", "secret", wrong));  // evicted
}

TEST(Sessions, AUseIsDueUntilItsRenewalIsApplied) {
  Sessions sessions(10s);
  const Bytes digest = Sessions::digest_of("token");
  sessions.add(digest, {"app", 5}, 100s, 0s);
  ASSERT_TRUE(sessions.find("token")->use(101s));
  EXPECT_TRUE(sessions.uses(102s, 2s).empty());
  ASSERT_TRUE(sessions.find("token")->use(103s));
  EXPECT_EQ(sessions.uses(104s, 2s).at(0).age, 1s);
  sessions.add(digest, {"app", 5}, 105s, 2s);
  sessions.add(digest, {"app", 5}, 105s, 5s);  // an older use, from another member
  EXPECT_TRUE(sessions.uses(105s, 2s).empty());
  EXPECT_EQ(sessions.uses(112s, 0s).size(), 1U);
  EXPECT_TRUE(sessions.uses(113s, 0s).empty());
}

TEST(Sessions, ExpireWhenUnusedAndCountTheAgeOfTheLogin) {
  Sessions sessions(10s);
  sessions.add(Sessions::digest_of("fresh"), {"app", 5}, 100s, 0s);
  sessions.add(Sessions::digest_of("replayed"), {"app", 5}, 100s, 8s);
  sessions.add(Sessions::digest_of("old"), {"app", 5}, 100s, 10s);
  EXPECT_TRUE(sessions.find("fresh")->use(109s));
  EXPECT_TRUE(sessions.find("fresh")->use(118s));
  EXPECT_FALSE(sessions.find("fresh")->use(128s));
  EXPECT_FALSE(sessions.find("replayed")->use(102s));
  EXPECT_EQ(sessions.find("old"), nullptr);
  EXPECT_EQ(sessions.find(Sessions::digest_of("fresh")), nullptr);
}

TEST(Sessions, ATokenKeepsTheShorterOfItsIssuersAndTheMembersTtl) {
  CountingRandom random;
  for (const auto& [issuer, member] : {std::pair{10s, 3600s}, {3600s, 10s}}) {
    Sessions sessions(member);
    const std::string token = Sessions(issuer).issue(random);
    const std::string replayed = Sessions(issuer).issue(random);
    sessions.add(Sessions::digest_of(token), {"app", 5}, 100s, 0s);
    sessions.add(Sessions::digest_of(replayed), {"app", 5}, 100s, 8s);
    EXPECT_FALSE(sessions.find(replayed)->use(102s));
    EXPECT_TRUE(sessions.find(token)->use(109s));
    EXPECT_TRUE(sessions.find(token)->use(118s));
    EXPECT_EQ(sessions.uses(120s, 1s).at(0).age, 2s);
    EXPECT_FALSE(sessions.find(token)->use(128s));
    EXPECT_EQ(sessions.find(token + "0"), nullptr);
  }
}

TEST(Sessions, ATokenOfAnEarlierReleaseHasTheMembersTtl) {
  Sessions sessions(10s);
  sessions.add(Sessions::digest_of("letters.1"), {"app", 5}, 100s, 0s);
  EXPECT_TRUE(sessions.find("letters.1")->use(109s));
  EXPECT_FALSE(sessions.find("letters.1")->use(119s));
}

TEST(Sessions, AFullTableDropsTheLeastRecentlyUsed) {
  Sessions sessions(1h, 100);
  for (int i = 0; i < 1000; ++i) {
    sessions.add(Sessions::digest_of(std::to_string(i)), {"app", 5}, i * 1s, 0s);
    ASSERT_TRUE(sessions.find("0")->use(i * 1s));
  }
  int kept = 0;
  for (int i = 0; i < 1000; ++i) kept += sessions.find(std::to_string(i)) ? 1 : 0;
  EXPECT_LE(kept, 100);
  EXPECT_NE(sessions.find("950"), nullptr);
}

}  // namespace
}  // namespace auth
