# Functions that declare tests. docs/internals/testing.md explains the labels.

# The programs that the sanitizer stages build.
add_custom_target(threads_tests)
add_custom_target(memory_tests)
add_custom_target(sdk_memory_tests)  # a subset of memory_tests
add_custom_target(fuzzers)

# Scheduling. Most tests wait for timers, so ctest runs several per core. Two kinds are restricted and start first:
# - CPU-bound tests run one per core, at low priority, so that they do not delay tests with real deadlines.
# - Tests that measure elections or saturate the disk run one at a time.
cmake_host_system_information(RESULT CONCLAVE_CORES QUERY NUMBER_OF_LOGICAL_CORES)
set(CTEST_RESOURCE_SPEC_FILE ${PROJECT_BINARY_DIR}/test-resources.json)
configure_file(${CMAKE_CURRENT_LIST_DIR}/test-resources.json.in ${CTEST_RESOURCE_SPEC_FILE})
set(CONCLAVE_NICE nice -n 19)
set(CONCLAVE_CPU_BOUND RESOURCE_GROUPS cpu:1 COST 500)
set(CONCLAVE_EXCLUSIVE RESOURCE_LOCK cluster COST 1000)

# conclave_test(NAME SOURCES ... [DEPS ...] [LIBS ...] [LABELS ...] [TIMEOUT seconds] [PER_FILE prefix]
#               [STRESS Suite.Case ...])
#
# A GoogleTest program. With PER_FILE, each x_test.cc runs in its own process, as the test <prefix>x_test.
# STRESS cases have margins that a shared machine can miss. They run alone, as NAME_stress, with the label stress.
# Without CONCLAVE_TESTS the target exists but is neither built nor run.
function(conclave_test name)
  cmake_parse_arguments(ARG "" "TIMEOUT;PER_FILE" "SOURCES;DEPS;LIBS;LABELS;STRESS" ${ARGN})
  find_package(GTest REQUIRED)
  conclave_program(${name} SOURCES ${ARG_SOURCES} DEPS ${ARG_DEPS} LIBS ${ARG_LIBS} conclave_test_main GTest::gmock)
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
  target_compile_options(${name} PRIVATE ${CONCLAVE_TEST_FLAGS})
  conclave_precompile(${name} test)
  if(NOT CONCLAVE_TESTS)
    set_target_properties(${name} PROPERTIES EXCLUDE_FROM_ALL ON)
    return()
  endif()

  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 600)
  endif()
  if("threads" IN_LIST ARG_LABELS)
    add_dependencies(threads_tests ${name})
  endif()
  if(NOT "${ARG_LABELS}" MATCHES "process|slow")
    list(APPEND ARG_LABELS unit)
  endif()
  if("${ARG_LABELS}" MATCHES "unit|sdk_process" AND NOT "slow" IN_LIST ARG_LABELS)
    add_dependencies(memory_tests ${name})
    if(name MATCHES "^(sim_)?sdk_")
      add_dependencies(sdk_memory_tests ${name})
    endif()
  endif()
  set(scheduling "")
  set(command $<TARGET_FILE:${name}>)
  if("${ARG_LABELS}" MATCHES "cpu|sim")
    list(PREPEND command ${CONCLAVE_NICE})
    set(scheduling ${CONCLAVE_CPU_BOUND})
  endif()

  set(tests "")
  if(ARG_STRESS)
    list(JOIN ARG_STRESS ":" cases)
    add_test(NAME ${name}_stress COMMAND ${command} --gtest_filter=${cases})
    set_tests_properties(${name}_stress PROPERTIES RUN_SERIAL ON COST 2000)
    list(APPEND tests ${name}_stress)
    list(APPEND command --gtest_filter=-${cases})
  endif()
  if(ARG_PER_FILE)
    list(FILTER ARG_SOURCES INCLUDE REGEX "_test\\.cc$")
    foreach(source ${ARG_SOURCES})
      cmake_path(GET source STEM stem)
      add_test(NAME ${ARG_PER_FILE}${stem} COMMAND ${command} --file=${stem}.cc)
      list(APPEND tests ${ARG_PER_FILE}${stem})
    endforeach()
  else()
    add_test(NAME ${name} COMMAND ${command})
    list(APPEND tests ${name})
  endif()
  set_tests_properties(${tests} PROPERTIES TIMEOUT ${ARG_TIMEOUT} LABELS "${ARG_LABELS}" ${scheduling}
    FAIL_REGULAR_EXPRESSION "\\[  SKIPPED \\];Running 0 tests")
  if(ARG_STRESS)
    set_property(TEST ${name}_stress APPEND PROPERTY LABELS stress)
  endif()
endfunction()

# conclave_long_test(NAME COMMAND...): runs only under scripts/test --all (ctest -C long), with the machine to itself.
function(conclave_long_test name)
  add_test(NAME ${name} CONFIGURATIONS long COMMAND ${ARGN})
  set_tests_properties(${name} PROPERTIES LABELS long RUN_SERIAL ON TIMEOUT 14400 ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)
endfunction()

# The last version in scripts/releases.txt, which the compatibility tests build. Golden files cover the earlier ones.
function(conclave_previous_release result)
  set(list ${PROJECT_SOURCE_DIR}/scripts/releases.txt)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${list})
  file(STRINGS ${list} versions REGEX "^[0-9]")
  list(TRANSFORM versions REPLACE " .*" "")
  list(GET versions -1 version)
  set(${result} ${version} PARENT_SCOPE)
endfunction()

# Registers tests that cannot run because an optional toolchain is missing. The summary names them; with CI=true they fail.
# SCRIPTS lists the files that they would run, so that tests_registered can tell those from forgotten ones.
function(conclave_skip_tests reason)
  cmake_parse_arguments(ARG "" "" "LABELS;SCRIPTS" ${ARGN})
  list(TRANSFORM ARG_SCRIPTS PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
  foreach(name ${ARG_UNPARSED_ARGUMENTS})
    add_test(NAME ${name} COMMAND sh -c [[[ "$CI" = true ] && echo "ERROR: $0 (CI=true)" || echo "SKIPPED: $0" && false]]
                                  "${name}: ${reason}")
    set_tests_properties(${name} PROPERTIES SKIP_REGULAR_EXPRESSION SKIPPED LABELS "memory_process;${ARG_LABELS}"
                                            REQUIRED_FILES "${ARG_SCRIPTS}")
  endforeach()
endfunction()

# conclave_fuzzer(NAME SOURCES ... DEPS ... [LIBS ...]): a libFuzzer program, built only with CONCLAVE_FUZZ.
# Only the program and its DEPS report coverage, which slows code down. tests/fuzz/seeds.py has the initial corpus.
function(conclave_fuzzer name)
  if(NOT CONCLAVE_FUZZ)
    return()
  endif()
  cmake_parse_arguments(ARG "" "" "SOURCES;DEPS;LIBS" ${ARGN})
  conclave_program(${name} ${ARGN})
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/fuzz)
  target_link_options(${name} PRIVATE -fsanitize=fuzzer)
  list(TRANSFORM ARG_DEPS PREPEND conclave_)
  foreach(target ${name} ${ARG_DEPS})
    target_compile_options(${target} PRIVATE -fsanitize=fuzzer-no-link)
    set_target_properties(${target} PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)  # they are compiled without that option
  endforeach()
  add_dependencies(fuzzers ${name})
  add_test(NAME ${name} COMMAND python3 -B ${PROJECT_SOURCE_DIR}/tests/fuzz/seeds.py 20 $<TARGET_FILE:${name}>
                                -max_len=65536 -rss_limit_mb=2048 -print_final_stats=1)
  set_tests_properties(${name} PROPERTIES LABELS fuzz)
endfunction()
