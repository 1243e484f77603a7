# Builds and runs with other compilers and libraries. NAME.txt lists the conda-forge packages of NAME_test.sh, if any.
if(NOT CONCLAVE_TESTS OR CONCLAVE_SANITIZE)
  return()
endif()
find_program(MICROMAMBA micromamba)
foreach(name sdk_only libcxx latest)
  if(MICROMAMBA)
    add_test(NAME toolchain_${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.sh ${MICROMAMBA}
                                            ${CMAKE_CURRENT_BINARY_DIR}/${name} $<TARGET_FILE:conclave>)
    set_tests_properties(toolchain_${name} PROPERTIES LABELS "toolchains;network" RUN_SERIAL ON TIMEOUT 2400)
  else()
    conclave_skip_tests("micromamba is not installed" toolchain_${name} LABELS toolchains SCRIPTS ${name}_test.sh)
  endif()
endforeach()
