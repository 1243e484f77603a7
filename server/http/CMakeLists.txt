# Boost is used as headers only; its Asio and Beast are compiled into our own files.
find_package(Boost CONFIG REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(PkgConfig REQUIRED)
find_package(ZLIB REQUIRED)
pkg_check_modules(nghttp2 REQUIRED IMPORTED_TARGET libnghttp2)
file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
list(FILTER sources EXCLUDE REGEX "(_test|_fuzz|test_[a-z_]+)\\.cc$")
conclave_library(http SOURCES ${sources} DEPS api base clients tls LIBS Boost::headers OpenSSL::SSL
                PkgConfig::nghttp2 ZLIB::ZLIB)

file(GLOB_RECURSE tests CONFIGURE_DEPENDS *_test.cc test_*.cc)
file(GLOB parser_tests CONFIGURE_DEPENDS http1/*_test.cc json/*_test.cc)
list(REMOVE_ITEM tests ${parser_tests})
conclave_test(http_parser_test SOURCES ${parser_tests} DEPS http api)
conclave_test(http_test SOURCES ${tests} DEPS http api LABELS threads)
conclave_fuzzer(json_fuzz SOURCES json/json_fuzz.cc DEPS http LIBS conclave_api)
conclave_fuzzer(http1_fuzz SOURCES tests/http1_fuzz.cc DEPS http LIBS conclave_api)
conclave_fuzzer(http2_fuzz SOURCES tests/http2_fuzz.cc tests/test_grpc_client.cc tests/test_client.cc DEPS http LIBS conclave_api)

# Asio puts fences around handlers, which TSan does not model; nothing of ours relies on them.
if(CONCLAVE_SANITIZE MATCHES thread AND CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  target_compile_options(conclave_http PRIVATE -Wno-tsan)
endif()
