# The tests run on an installed package: the wheel of this build or, in the long test, a build from a git URL.
set(here ${CMAKE_CURRENT_SOURCE_DIR})
set(work ${CMAKE_CURRENT_BINARY_DIR})
# Only the modules that the tests import are compiled, and their bytecode stays out of the source tree.
set(environment PYTHONDONTWRITEBYTECODE= PYTHONPYCACHEPREFIX=${work}/bytecode CONCLAVE_PROGRAMS=$<TARGET_FILE_DIR:conclave>)
set(install ${here}/install.sh ${Python3_EXECUTABLE})

add_test(NAME python_wheel COMMAND ${CONCLAVE_NICE} ${here}/wheel.sh ${PROJECT_BINARY_DIR} ${work}/dist)
set_tests_properties(python_wheel PROPERTIES FIXTURES_SETUP python_wheel LABELS network ${CONCLAVE_CPU_BOUND})
add_test(NAME python_install COMMAND ${CONCLAVE_NICE} ${install} ${work}/wheel ${work}/dist)
set_tests_properties(python_install PROPERTIES FIXTURES_SETUP python_sdk FIXTURES_REQUIRED python_wheel LABELS network
                                               ${CONCLAVE_CPU_BOUND})
add_executable(claim_worker_cpp claim_worker.cc)
target_link_libraries(claim_worker_cpp PRIVATE conclave::sdk)
add_executable(claim_worker_c claim_worker.c)
target_link_libraries(claim_worker_c PRIVATE conclave::c)
set_target_properties(claim_worker_cpp claim_worker_c PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
file(GLOB tests CONFIGURE_DEPENDS *_test.py)
foreach(test ${tests})
  cmake_path(GET test STEM name)
  add_test(NAME python_${name} COMMAND ${work}/wheel/bin/python -m pytest ${test})
  set_tests_properties(python_${name} PROPERTIES FIXTURES_REQUIRED python_sdk LABELS process TIMEOUT 300
                                                 ENVIRONMENT "${environment}")
endforeach()

conclave_long_test(long_python_from_git ${CMAKE_COMMAND} -E env ${environment} sh -c [["$@" && "$3/bin/python" -m pytest "$0"]]
                   ${here} ${install} ${work}/git --git)
conclave_long_test(long_claim_faults ${CMAKE_COMMAND} -E env ${environment} CONCLAVE_TEST_FAULTS=100
                   ${work}/wheel/bin/python -m pytest -s ${here}/claim_faults_test.py)
set_tests_properties(long_claim_faults PROPERTIES FIXTURES_REQUIRED python_sdk)
