# The C++ SDK: public headers in include/conclave (they see the standard library and tl::expected only), the rest in src.
# src/http is the only folder that names cpprestsdk and Boost. It depends on nothing else of this repository.
find_package(cpprestsdk REQUIRED)
find_package(OpenSSL REQUIRED)
set(CONCLAVE_TRANSPORT cpprestsdk CACHE STRING "What carries the SDK's requests: cpprestsdk, or beast (Boost.Beast; faster)")
set_property(CACHE CONCLAVE_TRANSPORT PROPERTY STRINGS cpprestsdk beast)
if(CONCLAVE_TRANSPORT STREQUAL cpprestsdk)
  set(CONCLAVE_SDK_TRANSPORT src/http/cpprestsdk/connection.cc src/http/cpprestsdk/streams.cc src/http/cpprestsdk/threads.cc)
elseif(CONCLAVE_TRANSPORT STREQUAL beast)
  set(CONCLAVE_SDK_TRANSPORT src/http/beast/answer.cc src/http/beast/connection.cc src/http/beast/io.cc)
else()
  message(FATAL_ERROR "CONCLAVE_TRANSPORT is ${CONCLAVE_TRANSPORT}; it can be cpprestsdk or beast")
endif()

set(CONCLAVE_SDK_SOURCES
  src/runtime/callbacks.cc
  src/lock/claim.cc
  src/client/client.cc
  src/runtime/clock.cc
  src/codec/codec.cc
  src/codec/codec_txn.cc
  src/client/connection.cc
  src/client/core.cc
  src/client/endpoints.cc
  src/runtime/firing.cc
  src/runtime/fork.cc
  src/client/history.cc
  src/lock/hold.cc
  src/http/exchange.cc
  src/codec/cpprestsdk/json.cc
  src/http/member.cc
  src/http/tls.cc
  src/codec/json.cc
  src/codec/key_space.cc
  src/watch/known_keys.cc
  src/client/login.cc
  src/runtime/loop.cc
  src/client/metrics.cc
  src/lock/mutex.cc
  src/client/options.cc
  src/client/prepared_txn.cc
  src/client/probes.cc
  src/client/proxy_reply.cc
  src/runtime/random.cc
  src/lock/removal.cc
  src/runtime/result.cc
  src/runtime/retry.cc
  src/client/rpc.cc
  src/client/secrets.cc
  src/session/session.cc
  src/session/session_core.cc
  src/runtime/shutdown.cc
  src/client/throttle.cc
  src/watch/watch.cc
  src/watch/watch_core.cc
  src/watch/watch_hub.cc
  src/watch/watch_hub_failover.cc
  src/watch/watch_hub_messages.cc
  src/watch/watch_relist.cc
)
# Registry, Discovery, ConfigReloader and Informer, and their tests.
include(${CMAKE_CURRENT_SOURCE_DIR}/recipes.cmake)

add_library(conclave_sdk STATIC ${CONCLAVE_SDK_SOURCES} ${CONCLAVE_SDK_TRANSPORT} ${CONCLAVE_SDK_RECIPE_SOURCES})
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

# What process tests start and cut off. Each of its files has names that the other has, too.
add_library(conclave_sdk_test_server STATIC EXCLUDE_FROM_ALL tests/support/test_server.cc tests/support/test_proxy.cc)
target_link_libraries(conclave_sdk_test_server PRIVATE conclave_options PUBLIC conclave_sdk)
target_include_directories(conclave_sdk_test_server PRIVATE src tests)
target_compile_definitions(conclave_sdk_test_server PUBLIC
  CONCLAVE_BUILT_SERVER="${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/conclave")
set_target_properties(conclave_sdk_test_server PROPERTIES UNITY_BUILD OFF)

# conclave_sdk_test(NAME SOURCES... [LABELS ...] [TIMEOUT n] [PROCESS]): a test that may see the internal headers.
# PROCESS: it starts the server program named by the environment's CONCLAVE_TEST_SERVER, else build/bin/conclave, and
# fails if there is none.
add_custom_target(sdk_process_tests)
function(conclave_sdk_test name)
  if(NOT CONCLAVE_TESTS)
    return()
  endif()
  cmake_parse_arguments(ARG "PROCESS" "TIMEOUT" "SOURCES;LABELS" ${ARGN})
  if(ARG_PROCESS)
    list(APPEND ARG_LABELS process sdk_process)
  endif()
  conclave_test(${name} SOURCES ${ARG_SOURCES} DEPS sdk LABELS ${ARG_LABELS} TIMEOUT ${ARG_TIMEOUT})
  target_include_directories(${name} PRIVATE ${PROJECT_SOURCE_DIR}/sdk/cpp/src ${PROJECT_SOURCE_DIR}/sdk/cpp/tests)
  if(ARG_PROCESS)
    set_property(GLOBAL APPEND PROPERTY CONCLAVE_SDK_PROCESS_TESTS ${name})  # tests/clients runs them on etcd, too
    add_dependencies(sdk_process_tests ${name})
    target_link_libraries(${name} PRIVATE conclave_sdk_test_server)
    if(TARGET conclave)
      add_dependencies(${name} conclave)
    endif()
  endif()
endfunction()

conclave_sdk_test(sdk_result_test SOURCES src/runtime/result_test.cc)
conclave_sdk_test(sdk_threads_test SOURCES src/runtime/loop_test.cc src/runtime/callbacks_test.cc src/session/local_queue_test.cc
                  LABELS threads)
conclave_sdk_test(sdk_codec_test SOURCES src/codec/json_test.cc src/codec/codec_test.cc src/runtime/retry_test.cc)
if(CONCLAVE_TRANSPORT STREQUAL beast)
  conclave_sdk_test(sdk_answer_test SOURCES src/http/beast/answer_test.cc)
endif()
conclave_sdk_test(sdk_client_test SOURCES src/client/client_test.cc src/watch/watch_core_test.cc)
conclave_sdk_test(sdk_failover_test SOURCES tests/faults/failover_test.cc)
conclave_sdk_test(sdk_proxy_reply_test SOURCES tests/faults/proxy_reply_test.cc)
conclave_sdk_test(sdk_observe_process_test SOURCES src/client/observe_process_test.cc PROCESS)
if(CONCLAVE_TESTS)
  find_package(spdlog REQUIRED)
  target_link_libraries(sdk_observe_process_test PRIVATE spdlog::spdlog)
endif()
conclave_sdk_test(sdk_client_process_test SOURCES src/client/client_process_test.cc PROCESS)
# What the server cannot do yet is tried on etcd (Debian's etcd-server).
find_program(ETCD etcd DOC "etcd, for the test of the SDK's TLS and logins")
if(ETCD)
  conclave_sdk_test(sdk_security_process_test SOURCES src/client/security_process_test.cc PROCESS)
  if(CONCLAVE_TESTS)
    target_compile_definitions(sdk_security_process_test PRIVATE CONCLAVE_ETCD="${ETCD}")
  endif()
elseif(CONCLAVE_TESTS)
  message(STATUS "sdk_security_process_test is left out: there is no etcd (package etcd-server)")
endif()
conclave_sdk_test(sdk_fork_process_test SOURCES tests/faults/fork_process_test.cc PROCESS)
if(CONCLAVE_TESTS)
  target_compile_definitions(sdk_fork_process_test PRIVATE CONCLAVE_TRANSPORT="${CONCLAVE_TRANSPORT}")
endif()
conclave_sdk_test(sdk_watch_process_test SOURCES src/watch/watch_process_test.cc PROCESS)
conclave_sdk_test(sdk_watch_many_process_test SOURCES src/watch/watch_many_process_test.cc PROCESS)
conclave_sdk_test(sdk_watch_relist_process_test SOURCES src/watch/watch_relist_process_test.cc PROCESS)
conclave_sdk_test(sdk_reset_process_test SOURCES tests/faults/reset_process_test.cc PROCESS)
conclave_sdk_test(sdk_session_process_test SOURCES src/session/session_process_test.cc PROCESS)
conclave_sdk_test(sdk_mutex_process_test SOURCES src/lock/mutex_process_test.cc PROCESS)
conclave_sdk_test(sdk_mutex_contention_test SOURCES src/lock/mutex_contention_test.cc PROCESS LABELS slow TIMEOUT 300)
include(${CMAKE_CURRENT_SOURCE_DIR}/recipes_tests.cmake)
include(${CMAKE_CURRENT_SOURCE_DIR}/testing.cmake)
