# The C++ SDK: public headers in include/conclave (they see the standard library and tl::expected only), the rest in src.
# Only src/http uses Boost or cpprestsdk. It depends on nothing else of this repository.
set(CONCLAVE_TRANSPORT beast CACHE STRING "The SDK's HTTP transport: beast (Boost.Beast) or cpprestsdk")
set_property(CACHE CONCLAVE_TRANSPORT PROPERTY STRINGS beast cpprestsdk)
if(NOT CONCLAVE_TRANSPORT MATCHES "^(cpprestsdk|beast)$")
  message(FATAL_ERROR "CONCLAVE_TRANSPORT is ${CONCLAVE_TRANSPORT}; it can be beast or cpprestsdk")
endif()

find_package(Threads REQUIRED)
# A parent project may provide each of these as a target, and also Boost (private_boost.cmake).
if(NOT TARGET OpenSSL::SSL OR NOT TARGET OpenSSL::Crypto)
  find_package(OpenSSL REQUIRED)
endif()
if(NOT TARGET nlohmann_json::nlohmann_json)
  find_package(nlohmann_json 3.10 REQUIRED)
endif()
if(NOT TARGET tl::expected)
  find_path(CONCLAVE_EXPECTED_INCLUDE_DIR tl/expected.hpp REQUIRED NO_CACHE)  # Debian: libexpected-dev
endif()
find_path(CONCLAVE_UTFCPP_INCLUDE_DIR utf8/unchecked.h PATH_SUFFIXES utf8cpp REQUIRED DOC "Headers of utfcpp (Debian: libutfcpp-dev)")

# Adds directories of src/ to a target. In a unity build they form one translation unit.
function(conclave_sdk_sources target group)
  list(TRANSFORM ARGN REPLACE ".+" "src/\\0/*.cc" OUTPUT_VARIABLE patterns)
  file(GLOB sources CONFIGURE_DEPENDS ${patterns})
  list(FILTER sources EXCLUDE REGEX "_(test|fuzz)\\.cc$")
  target_sources(${target} PRIVATE ${sources})
  set_target_properties(${target} PROPERTIES UNITY_BUILD_MODE GROUP)
  set_source_files_properties(${sources} PROPERTIES UNITY_GROUP ${group})
endfunction()

include(${CMAKE_CURRENT_SOURCE_DIR}/private_boost.cmake)

# A target of its own, so that changing the transport recompiles nothing else.
add_library(conclave_transport OBJECT)
conclave_sdk_sources(conclave_transport transport http http/${CONCLAVE_TRANSPORT})
target_link_libraries(conclave_transport PRIVATE conclave_boost OpenSSL::SSL Threads::Threads)
# Asio puts fences around handlers, which TSan does not model; nothing of ours relies on them.
if(CONCLAVE_SANITIZE MATCHES thread AND CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  target_compile_options(conclave_transport PRIVATE -Wno-tsan)
endif()

add_library(conclave_sdk STATIC $<TARGET_OBJECTS:conclave_transport>)
add_library(conclave::sdk ALIAS conclave_sdk)
conclave_sdk_sources(conclave_sdk core runtime codec client client/batch client/calls client/identity client/members)
conclave_sdk_sources(conclave_sdk coordination session lock fallback election recipes admin)
conclave_sdk_sources(conclave_sdk views watch keeper discovery informer)
conclave_sdk_sources(conclave_sdk document document)
conclave_sdk_sources(conclave_sdk config config)
conclave_sdk_sources(conclave_sdk age age)
target_include_directories(conclave_sdk SYSTEM PRIVATE ${CONCLAVE_UTFCPP_INCLUDE_DIR})
target_link_libraries(conclave_sdk PUBLIC Threads::Threads
  PRIVATE $<BUILD_INTERFACE:nlohmann_json::nlohmann_json> OpenSSL::SSL OpenSSL::Crypto)
if(CONCLAVE_TRANSPORT STREQUAL cpprestsdk)
  find_package(cpprestsdk REQUIRED)
  target_link_libraries(conclave_transport PRIVATE cpprestsdk::cpprest)
  # Clang rejects cpprestsdk's json.h in C++23, which is the standard of the precompiled headers.
  set_target_properties(conclave_transport PROPERTIES CXX_STANDARD 20 DISABLE_PRECOMPILE_HEADERS ON)
  target_link_libraries(conclave_sdk INTERFACE $<LINK_ONLY:cpprestsdk::cpprest>)
endif()

# Gives a target, and the programs that link it, the public headers.
function(conclave_sdk_headers target)
  target_compile_features(${target} PUBLIC cxx_std_20)
  target_include_directories(${target} PUBLIC
    $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include> $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
  if(NOT CONCLAVE_EXPECTED_INCLUDE_DIR)
    target_link_libraries(${target} PUBLIC $<BUILD_INTERFACE:tl::expected>)
    # Before OpenSSL's include directory, which may have another version of it.
    target_include_directories(${target} SYSTEM PRIVATE $<TARGET_PROPERTY:tl::expected,INTERFACE_INCLUDE_DIRECTORIES>)
  else()
    target_include_directories(${target} SYSTEM PUBLIC $<BUILD_INTERFACE:${CONCLAVE_EXPECTED_INCLUDE_DIR}>)
  endif()
endfunction()

include(${CMAKE_CURRENT_SOURCE_DIR}/testing.cmake)
foreach(target conclave_transport conclave_sdk conclave_testing)
  conclave_sdk_target(${target})
  conclave_sdk_headers(${target})
  target_include_directories(${target} PRIVATE src)
  if(NOT CONCLAVE_SDK_ONLY)
    conclave_precompile(${target} lib)
  endif()
endforeach()

include(${CMAKE_CURRENT_SOURCE_DIR}/package.cmake)
if(CONCLAVE_TESTS)
  include(${CMAKE_CURRENT_SOURCE_DIR}/tests.cmake)
  include(${CMAKE_CURRENT_SOURCE_DIR}/fuzzers.cmake OPTIONAL)
endif()
