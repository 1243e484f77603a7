# The Helm chart, and the plain manifest that is generated from it.
if(NOT CONCLAVE_TESTS OR CONCLAVE_SANITIZE)
  return()
endif()
set_property(DIRECTORY PROPERTY LABELS packaging)
set(here ${CMAKE_CURRENT_SOURCE_DIR})
set(work ${CMAKE_CURRENT_BINARY_DIR})
set(python env PYTHONPATH=${here}/../cluster:${here}/../network:${here}/../package:${here}/../backup:${work}/python
    ${Python3_EXECUTABLE} -B)

add_test(NAME kubernetes_modules COMMAND ${CONCLAVE_NICE}
         sh ${here}/../etcd3gw/install.sh ${Python3_EXECUTABLE} ${work}/python ${here}/requirements.txt)
set_tests_properties(kubernetes_modules PROPERTIES FIXTURES_SETUP kubernetes LABELS network)
add_test(NAME kubernetes_manifest COMMAND ${python} ${here}/kubernetes_test.py $<TARGET_FILE:conclave> ${PROJECT_VERSION})
set_tests_properties(kubernetes_manifest PROPERTIES FIXTURES_REQUIRED kubernetes LABELS process)
add_test(NAME kubernetes_startup_probe COMMAND ${python} ${here}/startup_probe_test.py)

find_program(MICROMAMBA micromamba)
if(NOT MICROMAMBA)
  conclave_skip_tests("micromamba is not installed" kubernetes_chart kubernetes_helm
                      SCRIPTS chart_test.py helm_test.py procedures_test.py recovery_test.py)
  return()
endif()
add_test(NAME kubernetes_programs COMMAND ${CONCLAVE_NICE} ${here}/install.sh ${MICROMAMBA} ${work} ${here}/programs.txt)
set_tests_properties(kubernetes_programs PROPERTIES FIXTURES_SETUP helm LABELS network)

add_test(NAME kubernetes_chart COMMAND ${python} ${here}/chart_test.py -v)
add_test(NAME kubernetes_helm COMMAND ${python} ${here}/helm_test.py -v)
set_tests_properties(kubernetes_chart kubernetes_helm PROPERTIES LABELS process)
set_tests_properties(kubernetes_helm PROPERTIES RESOURCE_LOCK namespaces COST 900)
conclave_long_test(long_kubernetes_procedures ${python} ${here}/procedures_test.py -v)
conclave_long_test(long_kubernetes_recovery ${python} ${here}/recovery_test.py -v)
set_tests_properties(kubernetes_chart kubernetes_helm long_kubernetes_procedures long_kubernetes_recovery PROPERTIES
  FIXTURES_REQUIRED "kubernetes;helm" SKIP_RETURN_CODE 77
  ENVIRONMENT_MODIFICATION "PATH=path_list_prepend:${work}/programs/bin;PATH=path_list_prepend:$<TARGET_FILE_DIR:conclave>")
set_property(TEST long_kubernetes_recovery APPEND PROPERTY FIXTURES_REQUIRED s3_programs)
set_property(TEST long_kubernetes_recovery APPEND PROPERTY
  ENVIRONMENT_MODIFICATION PATH=path_list_append:${CMAKE_BINARY_DIR}/tests/backup/programs/bin)
