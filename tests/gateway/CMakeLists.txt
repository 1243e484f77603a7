# conclavectl gateway as a process, against real members. Each NAME_test.py runs as the test gateway_NAME.
if(NOT CONCLAVE_TESTS)
  return()
endif()

add_library(fake_resolver MODULE fake_resolver.cc)
target_link_libraries(fake_resolver PRIVATE conclave_options ${CMAKE_DL_LIBS})
add_dependencies(memory_tests fake_resolver)

set(environment PYTHONDONTWRITEBYTECODE=1 TEST_SERVER=$<TARGET_FILE:conclave> TEST_CTL=$<TARGET_FILE:conclavectl>
  TEST_RESOLVER=$<TARGET_FILE:fake_resolver>
  PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/cluster:${PROJECT_SOURCE_DIR}/tests/ctl:${PROJECT_SOURCE_DIR}/tests/network:${CMAKE_CURRENT_SOURCE_DIR})
file(GLOB scripts CONFIGURE_DEPENDS *_test.py)
foreach(script ${scripts})
  cmake_path(GET script STEM name)
  string(REGEX REPLACE "(.*)_test" "gateway_\\1" name ${name})
  add_test(NAME ${name} COMMAND ${Python3_EXECUTABLE} ${script} -v)
  set_tests_properties(${name} PROPERTIES LABELS "process;memory_process" TIMEOUT 300 ENVIRONMENT "${environment}")
endforeach()
set_tests_properties(gateway_own_address PROPERTIES LABELS process SKIP_RETURN_CODE 77 RESOURCE_LOCK namespaces)
add_subdirectory(consumers)
