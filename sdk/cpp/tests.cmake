# The SDK's tests. A few programs hold them all; ctest runs each x_test.cc in its own process, as sdk_x_test.
# Process tests have one namespace per file, because a unity build would otherwise mix their local helpers.
add_library(conclave_sdk_invariants OBJECT tests/support/check_invariants.cc)
target_include_directories(conclave_sdk_invariants PRIVATE src)
target_link_libraries(conclave_sdk_invariants PRIVATE conclave_options INTERFACE $<TARGET_OBJECTS:conclave_sdk_invariants>)
add_library(conclave_sdk_test_support STATIC tests/support/test_paths.cc tests/support/test_server.cc tests/support/test_proxy.cc
  tests/support/bursts.cc)
target_link_libraries(conclave_sdk_test_support PRIVATE conclave_options PUBLIC conclave_testing INTERFACE conclave_sdk_invariants)
target_include_directories(conclave_sdk_test_support PUBLIC src tests)
set_property(SOURCE tests/support/test_paths.cc PROPERTY COMPILE_DEFINITIONS
  CONCLAVE_SOURCE_DIR="${PROJECT_SOURCE_DIR}" CONCLAVE_BUILD_DIR="${CMAKE_BINARY_DIR}")
set_target_properties(conclave_sdk_test_support PROPERTIES UNITY_BUILD OFF)  # the files share local names
conclave_compile_quickly(conclave_sdk_test_support)

# Like conclave_test, for tests that start build/bin/conclave or the program named by CONCLAVE_TEST_SERVER.
# Those labelled sdk_process also run under ASan, and against etcd if CONCLAVE_ETCD is set.
function(conclave_sdk_process_test name)
  conclave_test(${name} ${ARGN} DEPS sdk_test_support LABELS process)
  if(NOT CONCLAVE_PREBUILT_SERVER)  # tests/toolchains/libcxx_test.sh cannot link the server
    add_dependencies(${name} conclave)
  endif()
  if("sdk_process" IN_LIST ARGN)
    set_property(GLOBAL APPEND PROPERTY CONCLAVE_SDK_PROCESS_TESTS ${name})
  endif()
endfunction()

file(GLOB unit CONFIGURE_DEPENDS src/*/*_test.cc src/client/*/*_test.cc src/http/${CONCLAVE_TRANSPORT}/*_test.cc)
list(FILTER unit EXCLUDE REGEX "_(process|contention)_test\\.cc$")
conclave_test(sdk_unit_tests PER_FILE sdk_ DEPS sdk_test_support boost LABELS threads SOURCES ${unit})
set_tests_properties(sdk_cache_file_test PROPERTIES LABELS unit)  # slow under TSan, and starts no thread
set_tests_properties(sdk_shutdown_fork_test PROPERTIES LABELS unit)  # TSan delivers no signals after fork
conclave_test(sdk_mock_server_tests PER_FILE sdk_ DEPS sdk_test_support
  SOURCES tests/faults/failover_test.cc tests/faults/proxy_reply_test.cc tests/faults/slow_call_test.cc)

file(GLOB process CONFIGURE_DEPENDS src/*/*_process_test.cc src/client/*/*_process_test.cc)
set(coordination ${process})
list(FILTER coordination INCLUDE REGEX "/((session|lock|watch)/|config/adoption)[^/]+$")
set(client ${process})
list(FILTER client INCLUDE REGEX "/src/(client(/[^/]+)?|admin)/[^/]+$")
list(REMOVE_ITEM process ${coordination} ${client})
list(FILTER process EXCLUDE REGEX "/http/[^/]+$")
list(FILTER coordination EXCLUDE REGEX "/watch_duplex_[^/]+$")
conclave_sdk_process_test(sdk_coordination_tests PER_FILE sdk_ LABELS sdk_process threads SOURCES ${coordination}
  STRESS Mutex.PassesOnWithinTheTtlWhenTheHolderIsCutOffAndTheHolderKnowsFirst
         Session.AndAllElseEndsQuicklyWhileTheServerHangs Session.EndsQuicklyWithoutAServer)
conclave_sdk_process_test(sdk_recipe_tests PER_FILE sdk_ LABELS sdk_process threads SOURCES ${process}
  tests/registry_reports_process_test.cc
  STRESS Election.PassesOnWithinTheTtlWhenTheLeaderIsCutOffAndTheLeaderKnowsFirst)

file(GLOB writes CONFIGURE_DEPENDS tests/writes/*_test.cc)
find_package(spdlog REQUIRED)
find_program(ETCD etcd DOC "etcd, for the SDK's TLS and login tests, which fail without it")
conclave_sdk_process_test(sdk_client_tests PER_FILE sdk_ LABELS sdk_process LIBS spdlog::spdlog conclave::releases conclave::yaml
  conclave::schema conclave::toml
  SOURCES ${client} ${writes} tests/permissions_process_test.cc tests/stderr_log_process_test.cc tests/faults/reset_process_test.cc
          tests/close_process_test.cc tests/documents/locale_process_test.cc tests/faults/stopping_member_process_test.cc)
target_compile_definitions(sdk_client_tests PRIVATE CONCLAVE_ETCD="${ETCD}")
set_property(TEST sdk_security_process_test sdk_batching_process_test sdk_close_process_test APPEND PROPERTY LABELS threads)
add_dependencies(threads_tests sdk_client_tests)

conclave_sdk_process_test(sdk_layers_tests PER_FILE sdk_ LABELS sdk_process threads
  LIBS conclave::releases conclave::toml conclave::yaml nlohmann_json::nlohmann_json
  SOURCES tests/documents/layers_process_test.cc tests/documents/merge_test.cc tests/documents/nested_test.cc
          tests/documents/secrets_process_test.cc)

conclave_sdk_process_test(sdk_cluster_tests PER_FILE sdk_ SOURCES testing/cluster_test.cc tests/faults/follower_fault_test.cc
  tests/faults/single_endpoint_test.cc tests/faults/frozen_member_test.cc
  tests/faults/leader_kill_test.cc tests/faults/leader_search_test.cc tests/faults/lagging_member_test.cc)
target_compile_definitions(sdk_cluster_tests PRIVATE CONCLAVE_ETCD="${ETCD}")

file(GLOB host CONFIGURE_DEPENDS tests/host/*_test.cc)
conclave_sdk_process_test(sdk_host_tests PER_FILE sdk_ LABELS sdk_process threads SOURCES ${host}
  LIBS conclave_c_static ${CMAKE_DL_LIBS})
# UBSan needs a free descriptor to check a virtual call.
set_tests_properties(sdk_descriptor_limit_process_test PROPERTIES LABELS "process;threads")

# conclave/asio.h with both kinds of Asio. Older versions do not detect that clang has coroutines and invoke_result.
find_package(Boost 1.74 CONFIG REQUIRED)
conclave_sdk_process_test(sdk_asio_process_test SOURCES tests/asio/asio_process_test.cc LIBS Boost::headers
  LABELS sdk_process threads)
target_compile_definitions(sdk_asio_process_test PRIVATE BOOST_ASIO_HAS_CO_AWAIT=1 BOOST_ASIO_HAS_STD_INVOKE_RESULT=1)
target_compile_options(sdk_asio_process_test PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-tsan>)  # for Asio's fences
set(standalone_asio_tests tests/asio/asio_process_test.cc tests/asio/cancellation_process_test.cc)
find_path(CONCLAVE_ASIO_INCLUDE_DIR asio/bind_cancellation_slot.hpp DOC "Standalone Asio 1.21 or later (Debian: libasio-dev)")
if(CONCLAVE_ASIO_INCLUDE_DIR)
  conclave_sdk_process_test(sdk_standalone_asio_process_test SOURCES ${standalone_asio_tests})
  target_include_directories(sdk_standalone_asio_process_test SYSTEM PRIVATE ${CONCLAVE_ASIO_INCLUDE_DIR})
  target_compile_definitions(sdk_standalone_asio_process_test PRIVATE CONCLAVE_TEST_STANDALONE_ASIO ASIO_HAS_CO_AWAIT=1)
  target_compile_options(sdk_standalone_asio_process_test PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-tsan>)
else()
  conclave_skip_tests("it needs standalone Asio (libasio-dev)" sdk_standalone_asio_process_test)
endif()

# The same with conda-forge's Asio. Tests download it and build the program, so that the default build needs no network.
find_program(MICROMAMBA micromamba)
set(name sdk_current_asio_process_test)
if(MICROMAMBA)
  set(home ${CMAKE_CURRENT_BINARY_DIR}/current_asio)
  file(CONFIGURE OUTPUT ${home}/programs.txt CONTENT "asio>=1.36\n")
  conclave_sdk_process_test(${name} SOURCES ${standalone_asio_tests} LABELS packaging)
  set_target_properties(${name} PROPERTIES EXCLUDE_FROM_ALL ON EXPORT_COMPILE_COMMANDS OFF)
  target_include_directories(${name} SYSTEM PRIVATE ${home}/programs/include)
  target_compile_definitions(${name} PRIVATE CONCLAVE_TEST_STANDALONE_ASIO CONCLAVE_TEST_CURRENT_ASIO ASIO_HAS_CO_AWAIT=1)
  add_test(NAME sdk_current_asio_install COMMAND ${CONCLAVE_NICE} ${PROJECT_SOURCE_DIR}/tests/kubernetes/install.sh
                                                 ${MICROMAMBA} ${home} ${home}/programs.txt)
  add_test(NAME sdk_current_asio_build COMMAND ${CMAKE_COMMAND} --build ${CMAKE_BINARY_DIR} --target ${name})
  set_tests_properties(sdk_current_asio_install PROPERTIES FIXTURES_SETUP current_asio LABELS "packaging;network")
  set_tests_properties(sdk_current_asio_build PROPERTIES FIXTURES_REQUIRED current_asio FIXTURES_SETUP ${name}
                                                         LABELS packaging RUN_SERIAL ON)
  set_tests_properties(${name} PROPERTIES FIXTURES_REQUIRED ${name})
else()
  conclave_skip_tests("micromamba is not installed" ${name} LABELS packaging)
endif()

# These define their own main() or sanitizer hooks.
conclave_sdk_process_test(sdk_fork_process_test SOURCES tests/faults/fork_process_test.cc LABELS sdk_process)
conclave_sdk_process_test(sdk_mutex_contention_test SOURCES src/lock/mutex_contention_test.cc LABELS sdk_process slow)
conclave_sdk_process_test(sdk_black_hole_process_test SOURCES tests/faults/black_hole_test.cc LABELS stress)
set_tests_properties(sdk_black_hole_process_test PROPERTIES RUN_SERIAL ON COST 2000)  # its margin is 20 ms
conclave_sdk_process_test(sdk_soak_process_test SOURCES tests/faults/soak_test.cc)
set_tests_properties(sdk_mutex_contention_test PROPERTIES ${CONCLAVE_EXCLUSIVE})
conclave_sdk_process_test(sdk_transport_tests PER_FILE sdk_ LABELS sdk_process threads
  SOURCES src/http/cancel_process_test.cc src/http/transport_process_test.cc src/watch/watch_duplex_process_test.cc)
conclave_sdk_process_test(sdk_dns_process_test SOURCES tests/faults/dns_test.cc LABELS sdk_process threads LIBS ${CMAKE_DL_LIBS})
foreach(test sdk_fork_process_test sdk_transport_tests)
  target_compile_definitions(${test} PRIVATE CONCLAVE_TRANSPORT="${CONCLAVE_TRANSPORT}")
endforeach()

# conclave_sdk_fallback_tests(PROGRAM NAME...): runs NAME_test.cc once more, with clients that use only etcd's routes.
function(conclave_sdk_fallback_tests program)
  foreach(name ${ARGN})
    add_test(NAME sdk_fallback_${name}_test COMMAND ${program} --file=${name}_test.cc
      "--gtest_filter=-*InFallback.*:*.PassesOnWithinTheTtl*")  # the latter need the machine to themselves
    set_tests_properties(sdk_fallback_${name}_test PROPERTIES TIMEOUT 600 LABELS process
      ENVIRONMENT CONCLAVE_TEST_FALLBACK=1 FAIL_REGULAR_EXPRESSION "\\[  SKIPPED \\];Running 0 tests")
  endforeach()
endfunction()
conclave_sdk_fallback_tests(sdk_client_tests commit_and_unlock_process grant_proof_process lost_response_process)
conclave_sdk_fallback_tests(sdk_coordination_tests late_lock_request_process multi_mutex_process mutex_process
  shared_mutex_process)
conclave_sdk_fallback_tests(sdk_recipe_tests barrier_process claim_process election_process late_recipe_request_process
  late_registry_request_process queue_process stm_process)
conclave_sdk_fallback_tests(sdk_cluster_tests leader_kill)

# These depend on how the transport connects, streams, times out, cancels and closes, so they run with both transports.
foreach(name async_process auth_process batching_process black_hole_process cancel_process client_process close_process
             descriptor_limit_process dns_process failover follower_fault fork_process leader_kill lease_process
             locale_process lost_response_process mutex_process observe_process proxy_reply reopen_process reset_process
             security_process session_process short_timeout_process signal_mask_process single_endpoint soak_process
             stopping_member_process thread_limit_process tls transport_process watch_duplex_process watch_large_process
             watch_many_process watch_process watch_switch_process slow_call)
  set_property(TEST sdk_${name}_test APPEND PROPERTY LABELS transport)
endforeach()
set_property(TEST sdk_mutex_contention_test sdk_watch_many_process_test APPEND PROPERTY LABELS stress)

conclave_long_test(long_sdk_mutex_contention sdk_mutex_contention_test 1000)
conclave_long_test(long_sdk_black_hole sdk_black_hole_process_test 30)
conclave_long_test(long_sdk_cancel env CONCLAVE_TEST_CANCELLATIONS=3000 $<TARGET_FILE:sdk_transport_tests> --gtest_filter=*CancelRequest.*)
conclave_long_test(long_sdk_close env CONCLAVE_TEST_CLOSES=3000 $<TARGET_FILE:sdk_client_tests> --gtest_filter=ClosingClient.*)
conclave_long_test(long_sdk_soak sdk_soak_process_test 1000)
conclave_long_test(long_sdk_leader_kill env CONCLAVE_TEST_KILLS=50 $<TARGET_FILE:sdk_cluster_tests> --gtest_filter=LeaderKill.*)
conclave_long_test(long_sdk_frozen_member env CONCLAVE_TEST_FREEZES=200 $<TARGET_FILE:sdk_cluster_tests> --gtest_filter=FrozenMember.*)
