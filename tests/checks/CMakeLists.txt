# The style guide as tests: who includes whom, banned calls, format.
add_test(NAME layers COMMAND ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/cmake/check_layers.py ${PROJECT_SOURCE_DIR})
add_test(NAME layers_self_test COMMAND ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/cmake/check_layers.py --self-test)
set_tests_properties(layers layers_self_test PROPERTIES TIMEOUT 60 LABELS checks)

add_test(NAME format COMMAND ${CONCLAVE_NICE} ${PROJECT_SOURCE_DIR}/cmake/check_format.sh)
set_tests_properties(format PROPERTIES TIMEOUT 600 LABELS "checks;tooling" ${CONCLAVE_CPU_BOUND})

set(python ${Python3_EXECUTABLE} -B)
set(here ${CMAKE_CURRENT_SOURCE_DIR})
add_test(NAME reference COMMAND ${python} ${here}/reference_test.py)
add_test(NAME flag_reference COMMAND ${python} ${here}/flag_reference.py $<TARGET_FILE:conclave>
                                     ${PROJECT_SOURCE_DIR}/docs/reference/server-flags.md)
add_test(NAME ci_self_test COMMAND ${python} ${here}/ci_test.py)
add_test(NAME ci_stages COMMAND ${python} ${here}/stages_test.py ${PROJECT_SOURCE_DIR})
add_test(NAME tests_registered COMMAND ${python} ${here}/registered_test.py ${PROJECT_BINARY_DIR})
add_test(NAME random_stops_self_test COMMAND ${python} ${here}/random_stops_test.py)
set_tests_properties(reference flag_reference ci_self_test ci_stages tests_registered random_stops_self_test
                     PROPERTIES TIMEOUT 300 LABELS checks)
set_property(TEST reference ci_self_test ci_stages random_stops_self_test APPEND PROPERTY LABELS tooling)
set_property(TEST reference APPEND PROPERTY LABELS network)

add_test(NAME links COMMAND ${python} ${here}/links.py ${PROJECT_SOURCE_DIR})
add_test(NAME links_self_test COMMAND ${python} ${here}/links_test.py)
add_test(NAME bench_gateway COMMAND ${python} ${PROJECT_SOURCE_DIR}/bench/sizes/gateway_test.py)
set_tests_properties(links links_self_test bench_gateway PROPERTIES TIMEOUT 60 LABELS checks)

# A wait by the wall clock would last longer when that clock is set back.
add_test(NAME monotonic_waits COMMAND sh -c [[for file; do nm -D "$file" | grep -q pthread_cond_clockwait || exit 1; done]] sh
                                      $<TARGET_FILE:conclave> $<TARGET_FILE:conclave_c>)
set_tests_properties(monotonic_waits PROPERTIES TIMEOUT 60 LABELS checks)

# libfyaml misreads valid YAML and contains GPL code. Archives and the wheel bundle what these files link.
add_test(NAME one_yaml_parser
         COMMAND sh -c [[for file; do ldd "$file" | grep -q libyaml && ! { ldd "$file"; nm "$file"; } | grep -E 'fyaml| fy_' || exit 1; done]]
                 sh $<TARGET_FILE:conclave> $<TARGET_FILE:conclavectl> $<TARGET_FILE:conclave_c>)
set_tests_properties(one_yaml_parser PROPERTIES TIMEOUT 60 LABELS checks)

# Unity builds and precompiled headers hide missing includes.
foreach(transport cpprestsdk beast)
  conclave_long_test(long_build_${transport} ${CMAKE_CTEST_COMMAND}
    --build-and-test ${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR}/separate --build-generator Ninja --build-noclean
    --build-options -DCMAKE_BUILD_TYPE=Checked -DCONCLAVE_PRECOMPILED=OFF -DCONCLAVE_TRANSPORT=${transport})
endforeach()

# The README's program compiles and links as it stands there.
if(CONCLAVE_TESTS AND TARGET conclave_sdk)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/README.md)
  file(READ ${PROJECT_SOURCE_DIR}/README.md readme)
  if(NOT readme MATCHES "\n```cpp\n([^`]*)\n```")
    message(FATAL_ERROR "README.md has no C++ example")
  endif()
  file(CONFIGURE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/readme_example.cc CONTENT "${CMAKE_MATCH_1}\n" @ONLY)
  add_executable(readme_example ${CMAKE_CURRENT_BINARY_DIR}/readme_example.cc)
  set_target_properties(readme_example PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
  target_compile_options(readme_example PRIVATE -O0 -Wall -Wextra -Wpedantic)
  target_link_libraries(readme_example PRIVATE conclave_sdk)
endif()
