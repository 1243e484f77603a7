# The installed package, used as others use it: outside this tree, from a folder of its own.
if(CONCLAVE_TESTS AND NOT CONCLAVE_SANITIZE AND NOT CONCLAVE_FUZZ)
  add_test(NAME package COMMAND ${CONCLAVE_NICE}
           ${CMAKE_CURRENT_SOURCE_DIR}/package_test.sh ${PROJECT_BINARY_DIR} ${CMAKE_CXX_COMPILER})
  add_test(NAME subproject COMMAND ${CONCLAVE_NICE}
           ${CMAKE_CURRENT_SOURCE_DIR}/subproject_test.sh $<TARGET_FILE:conclave> ${CMAKE_CXX_COMPILER})
  set_tests_properties(package subproject PROPERTIES TIMEOUT 900 LABELS checks ${CONCLAVE_CPU_BOUND})
endif()
