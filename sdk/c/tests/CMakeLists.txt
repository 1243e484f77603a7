# C programs that know the C headers only, and what the shared library exports.
set(CONCLAVE_C_WARNINGS -std=c99 -Wall -Wextra -Wpedantic)

# Run against a server by sdk_c_process_test, one scenario after the other.
set(scenarios main.c abi_layout.c adoption_scenarios.c claim_scenarios.c
  connection_scenarios.c contender_scenarios.c watch_gap_scenarios.c discovery_scenarios.c
  election_scenarios.c empty_prefix_scenarios.c
  kv_scenarios.c layer_scenarios.c lease_scenarios.c multi_mutex_scenarios.c nonblocking_scenarios.c
  options_scenarios.c recipe_scenarios.c sharing_scenarios.c view_scenarios.c)
add_executable(c_scenarios ${scenarios})
target_compile_options(c_scenarios PRIVATE ${CONCLAVE_C_WARNINGS})
target_link_libraries(c_scenarios PRIVATE conclave_c Threads::Threads)
set_target_properties(c_scenarios PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
conclave_sdk_process_test(sdk_c_process_test SOURCES c_process_test.cc LABELS sdk_process transport)
target_compile_definitions(sdk_c_process_test PRIVATE CONCLAVE_ETCD="${ETCD}")
add_dependencies(sdk_c_process_test c_scenarios)

# The static library is whole.
add_executable(c_scenarios_static ${scenarios})
target_compile_options(c_scenarios_static PRIVATE ${CONCLAVE_C_WARNINGS})
target_link_libraries(c_scenarios_static PRIVATE conclave_c_static Threads::Threads)
set_target_properties(c_scenarios_static PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
add_test(NAME sdk_c_static COMMAND c_scenarios_static null_is_fine http://127.0.0.1:1)
set_tests_properties(sdk_c_static PROPERTIES TIMEOUT 60 LABELS checks)  # not built with the sanitizers

add_test(NAME sdk_c_abi COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/check_abi.py ${CMAKE_NM}
         $<TARGET_FILE:conclave_c> ${CMAKE_CURRENT_SOURCE_DIR}/abi.txt)
add_test(NAME sdk_c_abi_self_test COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/check_abi.py --self-test
         ${CMAKE_NM} $<TARGET_FILE:conclave_c> ${CMAKE_CURRENT_SOURCE_DIR}/abi.txt)
set_tests_properties(sdk_c_abi sdk_c_abi_self_test PROPERTIES TIMEOUT 60 LABELS checks)

# The pieces of docs/use/sdk-c.md compile as they stand there, each after the first, which has the headers.
set(page_file ${PROJECT_SOURCE_DIR}/docs/use/sdk-c.md)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${page_file})
file(READ ${page_file} page)
set(head "")
set(pieces "")
set(number 0)
while(TRUE)
  string(FIND "${page}" "\n```c\n" begin)
  if(begin EQUAL -1)
    break()
  endif()
  math(EXPR begin "${begin} + 6")
  string(SUBSTRING "${page}" ${begin} -1 page)
  string(FIND "${page}" "\n```" end)
  string(SUBSTRING "${page}" 0 ${end} piece)
  string(SUBSTRING "${page}" ${end} -1 page)
  if(head STREQUAL "")
    set(head "${piece}")
    continue()
  endif()
  math(EXPR number "${number} + 1")
  set(file ${CMAKE_CURRENT_BINARY_DIR}/docs_sdk_c_${number}.c)
  file(CONFIGURE OUTPUT ${file} CONTENT "${head}\n${piece}\n" @ONLY)
  list(APPEND pieces ${file})
endwhile()
if(number LESS 4)
  message(FATAL_ERROR "docs/use/sdk-c.md has ${number} pieces of C besides its headers")
endif()
add_library(docs_sdk_c OBJECT ${pieces})
target_compile_options(docs_sdk_c PRIVATE ${CONCLAVE_C_WARNINGS})
target_link_libraries(docs_sdk_c PRIVATE conclave_c)

# The fault matrix of C++ and C; docs/use/sdk/faults.md is made from its table.
set(cpp ${PROJECT_SOURCE_DIR}/sdk/cpp/tests/faults)
conclave_sdk_process_test(sdk_fault_matrix_process_test
  SOURCES ${cpp}/fault_matrix_test.cc ${cpp}/fault_matrix_holds.cc ${cpp}/fault_matrix_table.cc
          ${cpp}/fault_matrix_views.cc fault_matrix_c.cc
  DEPS c_static LABELS transport)
conclave_long_test(long_sdk_fault_matrix env CONCLAVE_FAULTS_STRICT=1 $<TARGET_FILE:sdk_fault_matrix_process_test>)
