# conclavectl as a process, against real members. Each NAME_test.py runs as the test ctl_NAME.
if(NOT CONCLAVE_TESTS)
  return()
endif()
find_program(GO go PATHS /usr/local/go/bin)

add_executable(secret_service secret_service.cc)
target_compile_options(secret_service PRIVATE -O0 -Wall -Wextra -Wpedantic)
target_link_libraries(secret_service PRIVATE conclave::yaml)
set_target_properties(secret_service PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)

set(environment PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/cluster
  TEST_SERVER=$<TARGET_FILE:conclave> TEST_CTL=$<TARGET_FILE:conclavectl> TEST_STUCK_DISK=$<TARGET_FILE:stuck_disk>
  TEST_SECRET_SERVICE=$<TARGET_FILE:secret_service> TEST_ETCDCTL=${CMAKE_BINARY_DIR}/tests/clients/go/etcdctl)
file(GLOB scripts CONFIGURE_DEPENDS *_test.py)
foreach(script ${scripts})
  cmake_path(GET script STEM name)
  string(REGEX REPLACE "(.*)_test" "ctl_\\1" name ${name})
  if(name STREQUAL ctl_etcdctl_output AND NOT GO)
    conclave_skip_tests("Go is not installed" ${name} LABELS clients SCRIPTS etcdctl_output_test.py)
    continue()
  endif()
  add_test(NAME ${name} COMMAND ${Python3_EXECUTABLE} ${script} -v)
  set_tests_properties(${name} PROPERTIES LABELS "process;memory_process" TIMEOUT 300 ENVIRONMENT "${environment}")
  if(name STREQUAL ctl_etcdctl_output)
    set_tests_properties(${name} PROPERTIES FIXTURES_REQUIRED client_go)
  endif()
  if(name MATCHES "etcdctl|nginx")
    set_property(TEST ${name} APPEND PROPERTY LABELS clients)
  endif()
endforeach()

add_dependencies(memory_tests conclave conclavectl secret_service stuck_disk)

conclave_previous_release(version)
conclave_long_test(long_released_reloader env ${environment}
  sh -ec [[old=$("$0/scripts/build-release" "$1" config_reload) && python3 "$0/tests/ctl/released_reloader.py" "$old/bin/config_reload"]]
  ${PROJECT_SOURCE_DIR} ${version})
conclave_long_test(long_released_discovery env ${environment}
  sh -ec [[old=$("$0/scripts/build-release" "$1" conclave_sdk) && python3 "$0/tests/ctl/released_discovery.py" "$old"]]
  ${PROJECT_SOURCE_DIR} ${version})
add_library(released_discovery OBJECT EXCLUDE_FROM_ALL released_discovery.cc)  # gives clang-tidy a compile command
target_link_libraries(released_discovery PRIVATE conclave::sdk)
