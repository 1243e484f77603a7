# Backup and recovery with the image and the Compose files.
if(NOT CONCLAVE_TESTS OR CONCLAVE_SANITIZE)
  return()
endif()
set(here ${CMAKE_CURRENT_SOURCE_DIR})
set(python env PYTHONPATH=${here}/../cluster:${here}/../package:${here}/../backup ${Python3_EXECUTABLE} -B)
set(path PATH=path_list_prepend:$<TARGET_FILE_DIR:conclave>)

add_test(NAME compose_scripts COMMAND ${python} ${here}/scripts_test.py)
set_tests_properties(compose_scripts PROPERTIES LABELS "packaging;process" ENVIRONMENT_MODIFICATION ${path})

find_program(MICROMAMBA micromamba)
if(NOT MICROMAMBA)
  conclave_skip_tests("micromamba is not installed" long_compose_recovery LABELS packaging SCRIPTS recovery_test.py)
  return()
endif()
conclave_long_test(long_compose_recovery ${python} ${here}/recovery_test.py)
set_tests_properties(long_compose_recovery PROPERTIES FIXTURES_REQUIRED s3_programs SKIP_RETURN_CODE 77
  ENVIRONMENT_MODIFICATION "${path};PATH=path_list_prepend:${CMAKE_BINARY_DIR}/tests/backup/programs/bin")
