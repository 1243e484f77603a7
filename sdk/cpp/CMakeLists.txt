# The C++ SDK: public headers in include/conclave (they see the standard library and tl::expected only), the rest in src.
# Only src/http and src/codec/cpprestsdk use cpprestsdk or Boost. It depends on nothing else of this repository.
find_package(cpprestsdk REQUIRED)
find_package(OpenSSL REQUIRED)
set(CONCLAVE_TRANSPORT cpprestsdk CACHE STRING "What carries the SDK's requests: cpprestsdk, or beast (Boost.Beast; faster)")
set_property(CACHE CONCLAVE_TRANSPORT PROPERTY STRINGS cpprestsdk beast)
if(NOT CONCLAVE_TRANSPORT MATCHES "^(cpprestsdk|beast)$")
  message(FATAL_ERROR "CONCLAVE_TRANSPORT is ${CONCLAVE_TRANSPORT}; it can be cpprestsdk or beast")
endif()

add_library(conclave_sdk STATIC)
set_target_properties(conclave_sdk PROPERTIES UNITY_BUILD_MODE GROUP)
# Adds directories of src/. In a unity build they form one translation unit.
function(conclave_sdk_sources group)
  list(TRANSFORM ARGN REPLACE ".+" "src/\\0/*.cc" OUTPUT_VARIABLE patterns)
  file(GLOB sources CONFIGURE_DEPENDS ${patterns})
  list(FILTER sources EXCLUDE REGEX "_test\\.cc$")
  target_sources(conclave_sdk PRIVATE ${sources})
  set_source_files_properties(${sources} PROPERTIES UNITY_GROUP ${group})
endfunction()
conclave_sdk_sources(transport http http/${CONCLAVE_TRANSPORT} codec/cpprestsdk)
conclave_sdk_sources(core runtime codec client)
conclave_sdk_sources(coordination session lock election recipes)
conclave_sdk_sources(views watch discovery config informer)
add_library(conclave::sdk ALIAS conclave_sdk)
target_compile_features(conclave_sdk PUBLIC cxx_std_20)
# -Wrestrict and -O3 do not get along in GCC 12 (its bug 105651).
target_compile_options(conclave_sdk PRIVATE -Wall -Wextra -Wpedantic -Werror $<$<CXX_COMPILER_ID:GNU>:-Wno-restrict>)
# Asio puts fences around handlers, which TSan does not model; nothing of ours relies on them.
if(CONCLAVE_SANITIZE MATCHES thread AND CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  target_compile_options(conclave_sdk PRIVATE -Wno-tsan)
endif()
target_include_directories(conclave_sdk PUBLIC
  $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include> $<INSTALL_INTERFACE:include>)
target_include_directories(conclave_sdk PRIVATE src)
target_link_libraries(conclave_sdk PUBLIC Threads::Threads PRIVATE cpprestsdk::cpprest OpenSSL::SSL OpenSSL::Crypto)
conclave_precompile(conclave_sdk lib)

include(${CMAKE_CURRENT_SOURCE_DIR}/package.cmake)
include(${CMAKE_CURRENT_SOURCE_DIR}/testing.cmake)
if(CONCLAVE_TESTS)
  include(${CMAKE_CURRENT_SOURCE_DIR}/tests.cmake)
endif()
