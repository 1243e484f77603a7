# conclave_find_library(NAME [HEADER]): defines the imported target conclave_dependency::NAME if libNAME, and HEADER if given,
# are installed. For C libraries that come without a CMake package. Also used by the installed conclave-config.cmake.
function(conclave_find_library name)
  if(TARGET conclave_dependency::${name})
    return()
  endif()
  find_library(CONCLAVE_${name}_LIBRARY ${name})
  set(includes "")
  if(ARGN)
    find_path(CONCLAVE_${name}_INCLUDE_DIR ${ARGN})
    set(includes ${CONCLAVE_${name}_INCLUDE_DIR})
  endif()
  if(CONCLAVE_${name}_LIBRARY AND (includes OR NOT ARGN))
    add_library(conclave_dependency::${name} UNKNOWN IMPORTED)
    set_target_properties(conclave_dependency::${name} PROPERTIES
      IMPORTED_LOCATION ${CONCLAVE_${name}_LIBRARY} INTERFACE_INCLUDE_DIRECTORIES "${includes}")
  endif()
endfunction()
