# conclave::schema, an optional component of the C++ SDK: configuration validated against a JSON Schema.
conclave_find_library(pcre2-8 pcre2.h)
if(NOT TARGET conclave_dependency::pcre2-8)
  message(STATUS "conclave::schema is left out: PCRE2 (libpcre2-dev) was not found")
  return()
endif()
conclave_sdk_component(schema LIBS conclave_dependency::pcre2-8
  SOURCES src/checker.cc src/pattern.cc src/place.cc src/regroup.cc src/rules.cc src/schema.cc src/values.cc)

if(CONCLAVE_TESTS)
  conclave_precompile(conclave_schema lib)  # also optimizes it in sanitizer builds, where the limit tests are slow
  conclave_test(sdk_schema_test SOURCES src/schema_test.cc DEPS schema LABELS cpu)
  target_include_directories(sdk_schema_test PRIVATE ${PROJECT_SOURCE_DIR}/sdk/cpp/src)
  conclave_fuzzer(sdk_schema_fuzzer SOURCES src/schema_fuzzer.cc DEPS schema)
endif()
