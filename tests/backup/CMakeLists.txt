# conclavectl backup, with directories, with models of providers and with real S3 servers.
if(NOT CONCLAVE_TESTS)
  return()
endif()
set(here ${CMAKE_CURRENT_SOURCE_DIR})
set(work ${CMAKE_CURRENT_BINARY_DIR})
set(python env PYTHONPATH=${here}/../cluster:${here}/../ctl TEST_SERVER=$<TARGET_FILE:conclave>
    TEST_CTL=$<TARGET_FILE:conclavectl> ${Python3_EXECUTABLE} -B)

foreach(name files job providers)
  add_test(NAME backup_${name} COMMAND ${python} ${here}/${name}_test.py -v)
  set_tests_properties(backup_${name} PROPERTIES LABELS process TIMEOUT 300)
endforeach()
set_property(TEST backup_files APPEND PROPERTY LABELS memory_process)

find_program(MICROMAMBA micromamba)
if(NOT MICROMAMBA)
  conclave_skip_tests("micromamba is not installed" backup_minio backup_seaweed LABELS clients SCRIPTS s3_test.py)
  return()
endif()
add_test(NAME s3_programs COMMAND ${CONCLAVE_NICE} ${here}/../kubernetes/install.sh ${MICROMAMBA} ${work} ${here}/programs.txt)
set_tests_properties(s3_programs PROPERTIES FIXTURES_SETUP s3_programs LABELS "clients;network")
add_test(NAME backup_minio COMMAND ${python} ${here}/s3_test.py -v OnMinio)
add_test(NAME backup_seaweed COMMAND ${python} ${here}/s3_test.py -v OnSeaweed)
set_tests_properties(backup_minio backup_seaweed PROPERTIES LABELS "clients;process" TIMEOUT 600 COST 400
  FIXTURES_REQUIRED s3_programs ENVIRONMENT_MODIFICATION PATH=path_list_prepend:${work}/programs/bin)
