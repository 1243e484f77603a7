// Entry point of the GoogleTest programs. --file=NAME runs only the tests defined in that source file.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <iostream>
#include <string>
#include <string_view>

namespace {

std::string filter_for(std::string_view file) {
  const std::string suffix = "/" + std::string(file);
  const testing::UnitTest& all = *testing::UnitTest::GetInstance();
  std::string filter;
  for (int i = 0; i < all.total_test_suite_count(); ++i) {
    const testing::TestSuite& suite = *all.GetTestSuite(i);
    for (int j = 0; j < suite.total_test_count(); ++j) {
      const testing::TestInfo& test = *suite.GetTestInfo(j);
      if (std::string_view(test.file()).ends_with(suffix))
        filter += std::string(suite.name()) + "." + test.name() + ":";
    }
  }
  return filter;
}

}  // namespace

int main(int argc, char** argv) {
  testing::InitGoogleMock(&argc, argv);
  constexpr std::string_view kFileFlag = "--file=";
  if (argc > 2 || (argc == 2 && !std::string_view(argv[1]).starts_with(kFileFlag))) {
    std::cerr << "usage: " << argv[0] << " [--file=NAME_test.cc] [--gtest_OPTION...]\n";
    return 2;
  }
  // A filter that selects cases takes precedence: death tests use one when they run the program again.
  // One that only excludes cases applies within the file.
  const std::string filter = GTEST_FLAG_GET(filter) == "*" ? "-" : GTEST_FLAG_GET(filter);
  if (argc == 2 && filter.starts_with('-')) {
    const std::string cases = filter_for(argv[1] + kFileFlag.size());
    GTEST_FLAG_SET(filter, cases.empty() ? "" : cases + filter);
  }
  const int status = RUN_ALL_TESTS();
  if (testing::UnitTest::GetInstance()->test_to_run_count() > 0) return status;
  std::cerr << "no test was selected\n";
  return 1;
}
