// Uses the input four ways: as a file, as the pages behind valid meta pages, as edits to a valid database, and as one
// record of each bucket. test::convert() checks the result of every file that is accepted.
#include "etcd_snapshot/test_database.h"

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer defines the name.
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace test = etcd_snapshot::test;
  const Bytes input(reinterpret_cast<const char*>(data), size);
  (void)test::convert(input);

  Bytes pages = Bytes(2 * test::kPageBytes, '\0') + input + Bytes(test::kPageBytes, '\0');
  test::write_meta(pages, 2);
  (void)test::convert(pages);

  (void)test::convert(test::edited_sample(input), true, 256);

  if (input.empty()) return 0;
  test::Database database = test::sample_database();
  auto bucket = std::next(database.buckets.begin(), data[0] % std::ssize(database.buckets));
  bucket->second.begin()->second = input.substr(1);
  (void)test::convert(database.file());
  return 0;
}
