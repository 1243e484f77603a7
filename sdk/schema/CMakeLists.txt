# conclave::schema, an optional component of the C++ SDK: configuration validated against a JSON Schema.
conclave_find_library(pcre2-32 pcre2.h)
if(NOT TARGET conclave_dependency::pcre2-32)
  message(STATUS "conclave::schema is left out: PCRE2 (libpcre2-dev) was not found")
  return()
endif()
conclave_sdk_component(schema LIBS conclave_dependency::pcre2-32
  SOURCES src/checker.cc src/evaluation.cc src/expectation.cc src/interpreter.cc src/pattern.cc src/pattern_syntax.cc
          src/place.cc src/references.cc src/regroup.cc src/rules.cc src/schema.cc src/schema_stack.cc src/untyped.cc
          src/values.cc)

if(CONCLAVE_TESTS)
  conclave_precompile(conclave_schema lib)  # also optimizes it in sanitizer builds, where the limit tests are slow
  conclave_test(sdk_schema_test SOURCES src/flat_keys_test.cc src/schema_test.cc src/specification_test.cc
    DEPS schema LABELS cpu)
  target_include_directories(sdk_schema_test PRIVATE ${PROJECT_SOURCE_DIR}/sdk/cpp/src)
  conclave_fuzzer(sdk_schema_fuzzer SOURCES src/schema_fuzzer.cc DEPS schema)
  if(TARGET sdk_schema_fuzzer)
    target_include_directories(sdk_schema_fuzzer PRIVATE ${PROJECT_SOURCE_DIR}/sdk/cpp/src)
  endif()
endif()
