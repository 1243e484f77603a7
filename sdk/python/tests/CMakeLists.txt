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
file(GLOB tests CONFIGURE_DEPENDS *_test.py)
foreach(test ${tests})
  cmake_path(GET test STEM name)
  add_test(NAME python_${name} COMMAND ${work}/wheel/bin/python -m pytest ${test})
  set_tests_properties(python_${name} PROPERTIES FIXTURES_REQUIRED python_sdk LABELS process TIMEOUT 300
                                                 ENVIRONMENT "${environment}")
endforeach()

conclave_long_test(long_python_from_git ${CMAKE_COMMAND} -E env ${environment} sh -c [["$@" && "$3/bin/python" -m pytest "$0"]]
                   ${here} ${install} ${work}/git --git)

# The same wheel on the oldest and the newest supported Python. CI runs the files that depend most on the interpreter.
find_program(MICROMAMBA micromamba)
set(selection callback lock_timeout monkey_patch mutex pick preload waiters warnings)
list(TRANSFORM selection REPLACE .+ ${here}/\\0_test.py)
foreach(version 3.10 3.15)
  set(name python_${version})
  if(NOT MICROMAMBA)
    conclave_skip_tests("micromamba is not installed" ${name} LABELS packaging)
    continue()
  endif()
  set(home ${work}/${version})
  file(CONFIGURE OUTPUT ${home}/programs.txt CONTENT "python=${version}\n")
  add_test(NAME ${name}_interpreter COMMAND ${CONCLAVE_NICE} ${PROJECT_SOURCE_DIR}/tests/kubernetes/install.sh
                                            ${MICROMAMBA} ${home} ${home}/programs.txt)
  set_tests_properties(${name}_interpreter PROPERTIES FIXTURES_SETUP ${name}_interpreter LABELS "packaging;network")
  add_test(NAME ${name}_install COMMAND ${CONCLAVE_NICE} ${here}/install.sh ${home}/programs/bin/python ${home}/wheel ${work}/dist)
  set_tests_properties(${name}_install PROPERTIES FIXTURES_SETUP ${name} FIXTURES_REQUIRED "python_wheel;${name}_interpreter"
                                                  LABELS "packaging;network")
  set(pytest ${CMAKE_COMMAND} -E env ${environment} ${home}/wheel/bin/python -m pytest)
  add_test(NAME ${name} COMMAND ${pytest} ${selection})
  set_tests_properties(${name} PROPERTIES LABELS "packaging;process" TIMEOUT 600 COST 400)
  conclave_long_test(long_${name} ${pytest} ${here})
  set_tests_properties(${name} long_${name} PROPERTIES FIXTURES_REQUIRED ${name})
endforeach()
