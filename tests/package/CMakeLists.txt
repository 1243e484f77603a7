# The installed package, used as others use it: from a project of its own.
if(CONCLAVE_TESTS AND NOT CONCLAVE_SANITIZE)
  add_test(NAME package COMMAND ${CONCLAVE_NICE}
           ${CMAKE_CURRENT_SOURCE_DIR}/package_test.sh ${PROJECT_BINARY_DIR} ${CMAKE_CXX_COMPILER} ${CONCLAVE_TRANSPORT})
  add_test(NAME subproject COMMAND ${CONCLAVE_NICE}
           ${CMAKE_CURRENT_SOURCE_DIR}/subproject_test.sh $<TARGET_FILE:conclave> ${CMAKE_CXX_COMPILER})
  set_tests_properties(package subproject PROPERTIES TIMEOUT 900 LABELS packaging ${CONCLAVE_CPU_BOUND})
  set_property(TEST package APPEND PROPERTY LABELS transport)
  if(CCACHE)
    # Both build below the current directory, so that ccache sees the same relative paths in every run and checkout.
    set_property(TEST package subproject PROPERTY ENVIRONMENT
      CCACHE_BASEDIR=${PROJECT_SOURCE_DIR} CMAKE_C_COMPILER_LAUNCHER=ccache CMAKE_CXX_COMPILER_LAUNCHER=ccache)
  endif()

  set(here ${CMAKE_CURRENT_SOURCE_DIR})
  set(python ${CMAKE_COMMAND} -E env PYTHONPATH=${here}/../cluster ${Python3_EXECUTABLE} -B)
  add_test(NAME package_deb COMMAND ${python} ${here}/deb_test.py ${PROJECT_BINARY_DIR})
  add_test(NAME tutorial COMMAND ${python} ${here}/tutorial_test.py $<TARGET_FILE_DIR:conclave>)
  set_tests_properties(tutorial PROPERTIES TIMEOUT 300 LABELS process)
  set(drill ${python} ${here}/recovery_drill_test.py $<TARGET_FILE_DIR:conclave>)
  add_test(NAME package_recovery_drill COMMAND ${drill} 12)
  set_tests_properties(package_recovery_drill PROPERTIES LABELS "process;packaging" ${CONCLAVE_EXCLUSIVE})
  conclave_long_test(long_recovery_drill ${drill} all)
  set_tests_properties(package_deb PROPERTIES LABELS "process;packaging" COST 1000)
  conclave_long_test(long_install ${python} ${here}/install_test.py ${PROJECT_BINARY_DIR})
  set_tests_properties(long_install PROPERTIES SKIP_RETURN_CODE 77)

  conclave_released_versions(versions)
  list(REMOVE_ITEM versions 0.1.0)  # it has no packages
  foreach(version ${versions})
    conclave_long_test(long_package_upgrade_${version} ${python} ${here}/package_upgrade_test.py ${PROJECT_BINARY_DIR} ${version})
    set_tests_properties(long_package_upgrade_${version} PROPERTIES SKIP_RETURN_CODE 77)
  endforeach()
  conclave_long_test(long_bare_root ${python} ${here}/bare_root_test.py ${PROJECT_BINARY_DIR})
  conclave_long_test(long_arm64 ${python} ${here}/arm64_test.py $<TARGET_FILE:conclave>)
  set_tests_properties(long_bare_root PROPERTIES SKIP_RETURN_CODE 77)
  if(CONCLAVE_CONSOLE AND CONCLAVE_NPM)
    add_test(NAME package_release COMMAND ${python} ${here}/release_test.py ${PROJECT_BINARY_DIR})
    set_tests_properties(package_release PROPERTIES LABELS "process;packaging")
  else()
    conclave_skip_tests("the console is not built" package_release LABELS packaging SCRIPTS release_test.py)
  endif()
endif()
