#include "conclave/age.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <thread>

#include "support/test_files.h"
#include "support/test_paths.h"

namespace conclave::age_test {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

constexpr std::string_view kPlain = "database:\n  password: golden-secret\n";

std::string golden_path(const std::string& name) { return testing::source_path("tests/golden/secrets-1/" + name); }

std::string golden(const std::string& name) { return testing::text_of_file(golden_path(name)); }

// The text as editors and shells save it.
std::vector<std::string> variations_of(const std::string& text) {
  std::string padded = "# M\xFCller\n\n";
  std::string little = "\xFF\xFE";
  std::string big = "\xFE\xFF";
  for (const char c : text) {
    padded += c == '\n' ? " \t\r\n\r\n  " : std::string(1, c);
    little += {c, '\0'};
    big += {'\0', c};
  }
  return {text, "\xEF\xBB\xBF" + text, text.substr(0, text.size() - 1), padded, little, big};
}

class Age : public ::testing::Test {
 protected:
  ~Age() override { ::unlink(path.c_str()); }

  const std::string& file_with(const std::string& bytes) const {
    std::ofstream(path) << bytes;
    return path;
  }

  Error refusal(const std::string& file) const {
    const auto plain = age_decrypt(file, identities);
    return plain ? Error{} : plain.error();
  }

  const std::string path = ::testing::TempDir() + "age-test-" + std::to_string(::getpid());
  const std::vector<AgeIdentity> identities = read_age_identities(golden_path("test.key")).or_throw();
  const std::vector<AgeRecipient> recipients = read_age_recipients(golden_path("recipients.txt")).or_throw();
};

TEST_F(Age, OpensTheGoldenValues) {
  EXPECT_EQ(age_decrypt(golden("binary.yaml.age"), identities).or_throw(), kPlain);
  for (const std::string& armor : variations_of(golden("app.yaml.age"))) {
    EXPECT_TRUE(is_age_file(armor));
    EXPECT_EQ(age_decrypt(armor, identities).or_throw(), kPlain);
  }
}

TEST_F(Age, RoundTripsAroundChunkBoundaries) {
  const std::vector<AgeIdentity> both = {{std::string(32, 'x')}, identities[0]};
  for (const std::size_t size : {0, 1, 65535, 65536, 65537, 131072, 3 << 20}) {
    const std::string plain(size, '\xFF');
    EXPECT_TRUE(age_decrypt(age_encrypt(plain, recipients).or_throw(), both).or_throw() == plain) << size;
  }
  EXPECT_NE(age_encrypt("a", recipients).or_throw(), age_encrypt("a", recipients).or_throw());
}

TEST_F(Age, ReadsAStreamByteByByte) {
  AgeReader reader(identities);
  for (const char byte : golden("binary.yaml.age")) EXPECT_EQ(reader.write({&byte, 1}).or_throw(), "");
  EXPECT_EQ(reader.finish().or_throw(), kPlain);
}

TEST_F(Age, DetectsEveryTruncationAndChangedByte) {
  const std::string file = golden("binary.yaml.age");
  for (std::size_t i = 0; i < file.size(); ++i) {
    std::string changed = file;
    changed[i] ^= 1;
    EXPECT_FALSE(age_decrypt(changed, identities)) << i;
    EXPECT_FALSE(age_decrypt(file.substr(0, i), identities)) << i;
  }
}

TEST_F(Age, SaysWhyAFileDoesNotOpen) {
  const std::string armor = golden("app.yaml.age");
  EXPECT_EQ(age_decrypt(armor, {{std::string(32, 'x')}}).error().code, Code::kPermissionDenied);
  EXPECT_EQ(refusal(armor + "hunter2\n").code, Code::kDataLoss);
  EXPECT_EQ(refusal(armor.substr(0, 100)).code, Code::kDataLoss);
  EXPECT_EQ(refusal("hunter2").code, Code::kInvalidArgument);
  EXPECT_THAT(refusal("hunter2").message, Not(HasSubstr("hunter2")));

  const std::string file = golden("binary.yaml.age");
  const std::size_t begin = file.find("-> ");
  const std::size_t end = file.find("\n--- ") + 1;
  EXPECT_THAT(refusal(file.substr(0, begin) + "-> scrypt AAAA 18\nAAAA\n" + file.substr(end)).message,
              HasSubstr("passphrase"));
  std::string crowded = file.substr(0, begin);
  for (int i = 0; i < 1025; ++i) crowded += file.substr(begin, end - begin);
  EXPECT_THAT(refusal(crowded + file.substr(end)).message, HasSubstr("1024 recipients"));
}

TEST_F(Age, NeedsUsableRecipients) {
  for (const auto& unusable : std::vector<std::vector<AgeRecipient>>{{}, {{""}}, {{std::string(32, '\0')}}})
    EXPECT_EQ(age_encrypt("a", unusable).error().code, Code::kInvalidArgument);
}

TEST_F(Age, ReadsVariationsOfKeyFiles) {
  for (const std::string& bytes : variations_of(golden("test.key")))
    EXPECT_EQ(read_age_identities(file_with(bytes)).or_throw(), identities);
  for (const std::string& bytes : variations_of(golden("recipients.txt")))
    EXPECT_EQ(read_age_recipients(file_with(bytes)).or_throw().at(0).key, recipients[0].key);
  EXPECT_EQ(read_age_identities(file_with(golden("test.key") + "\xEF\xBB\xBF" + golden("test.key")))->size(), 2U);
}

TEST_F(Age, KeyErrorsNameTheFileButNoKey) {
  const std::string file = golden("test.key");
  const std::string key = file.substr(file.find("AGE-SECRET"), 74);
  for (const Error& error :
       {read_age_identities(key).error(), read_age_recipients(key).error(), parse_age_recipient(key).error(),
        read_age_recipients(file_with(file)).error(), read_age_identities(file_with(key + "Q")).error()})
    EXPECT_THAT(error.message, Not(HasSubstr(key.substr(20, 10))));
  EXPECT_THAT(read_age_recipients(file_with(golden("recipients.txt") + "age1typo\n")).error().message,
              HasSubstr(path + ": line 2: "));
  EXPECT_EQ(read_age_identities(path + "-missing").error().code, Code::kNotFound);
  EXPECT_THAT(read_age_identities(file_with(file + std::string(1 << 20, '\n'))).error().message, HasSubstr("limit"));
}

TEST_F(Age, NamesTheLineOfADamagedKey) {
  const std::string file = golden("test.key");
  const std::string damaged = file.substr(file.find("AGE-SECRET"), 73);
  std::string warning;
  EXPECT_EQ(read_age_identities(file_with(file), {}, &warning).or_throw(), identities);
  EXPECT_EQ(warning, "");
  EXPECT_EQ(read_age_identities(file_with(file + damaged), {}, &warning).or_throw(), identities);
  EXPECT_EQ(warning, path + ": line 4 is no valid private key, and is ignored");
  EXPECT_THAT(read_age_identities(file_with("\n" + damaged)).error().message, HasSubstr("check line 2"));
}

TEST_F(Age, WaitsForThePipesWriterWithinTheLimit) {
  ASSERT_EQ(::mkfifo(path.c_str(), 0600), 0);
  EXPECT_EQ(read_age_identities(path, {.timeout = std::chrono::milliseconds(1)}).error().code, Code::kDeadlineExceeded);
  std::stop_source stopped;
  stopped.request_stop();
  EXPECT_EQ(read_age_identities(path, {.stop = stopped.get_token()}).error().code, Code::kCancelled);

  const std::jthread writer([&] {
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
    std::ofstream(path) << golden("test.key");
  });
  EXPECT_EQ(read_age_identities(path).or_throw(), identities);
}

TEST_F(Age, StripsTheSuffixOfAName) {
  EXPECT_EQ(name_without_age("app.yaml.AGE"), "app.yaml");
  for (const char* name : {"", "age", ".age", "keys/.age", "message", "a.age.txt"})
    EXPECT_FALSE(name_without_age(name)) << name;
}

}  // namespace
}  // namespace conclave::age_test
