# The SDK's libFuzzer programs. They are built only with CONCLAVE_FUZZ.
conclave_fuzzer(sdk_record_fuzz SOURCES tests/fuzz/record_fuzz.cc DEPS sdk)
if(TARGET sdk_record_fuzz)
  target_include_directories(sdk_record_fuzz PRIVATE src)
endif()
conclave_fuzzer(sdk_response_fuzz SOURCES tests/fuzz/response_fuzz.cc DEPS sdk)
if(TARGET sdk_response_fuzz)
  target_include_directories(sdk_response_fuzz PRIVATE src tests)
endif()
