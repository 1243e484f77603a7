# conclave::schema, an optional component of the C++ SDK: configuration validated against a JSON Schema.
# For a C library: conclave_find_library(pcre2-8 pcre2.h), then the target conclave_dependency::pcre2-8.
conclave_sdk_component(schema SOURCES src/checker.cc src/place.cc src/rules.cc src/schema.cc src/values.cc)

if(CONCLAVE_TESTS)
  conclave_test(sdk_schema_test SOURCES src/schema_test.cc DEPS schema LABELS cpu)
endif()
