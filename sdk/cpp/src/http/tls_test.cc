#include "http/tls.h"

#include <gtest/gtest.h>

#include <exception>
#include <memory>

namespace conclave::inline v1::internal {
namespace {

TEST(TlsContextCache, BuildsOneContextPerVersionOfTheFiles) {
  TlsContextCache cache;
  const auto texts = std::make_shared<const TlsTexts>();
  const auto first = cache.get(texts);
  EXPECT_EQ(cache.get(texts), first);
  EXPECT_THROW(cache.get(std::make_shared<const TlsTexts>(TlsTexts{.ca = "no certificate"})), std::exception);
  EXPECT_EQ(cache.get(texts), first);
  EXPECT_NE(cache.get(std::make_shared<const TlsTexts>()), first);
}

}  // namespace
}  // namespace conclave::inline v1::internal
