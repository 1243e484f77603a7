find_package(spdlog REQUIRED)
find_path(CONCLAVE_UTFCPP_INCLUDE_DIR utf8/unchecked.h PATH_SUFFIXES utf8cpp REQUIRED DOC "Headers of utfcpp (Debian: libutfcpp-dev)")
file(GLOB sources CONFIGURE_DEPENDS *.cc)
list(FILTER sources EXCLUDE REGEX "(_test|_fuzz|/test_main|/log_queue|/thread|/worker_pool)\\.cc$")
# A library of its own, so that conclavectl can link these without spdlog.
conclave_library(log_queue SOURCES log_queue.cc thread.cc worker_pool.cc)
conclave_library(base SOURCES ${sources} DEPS log_queue LIBS spdlog::spdlog)
target_include_directories(conclave_base SYSTEM PRIVATE ${CONCLAVE_UTFCPP_INCLUDE_DIR})

find_package(GTest REQUIRED)
add_library(conclave_test_main STATIC EXCLUDE_FROM_ALL test_main.cc)
target_link_libraries(conclave_test_main PRIVATE conclave_options GTest::gmock)
target_compile_options(conclave_test_main PRIVATE ${CONCLAVE_TEST_FLAGS})
conclave_precompile(conclave_test_main test)

file(GLOB tests CONFIGURE_DEPENDS *_test.cc)
if(tests)
  conclave_test(base_test SOURCES ${tests} DEPS base)
endif()
