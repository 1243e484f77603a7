# Every subfolder that has a CMakeLists.txt.
file(GLOB folders CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR}/*/CMakeLists.txt)
foreach(folder ${folders})
  get_filename_component(folder ${folder} DIRECTORY)
  add_subdirectory(${folder})
  # order_service needs the flags of its own libraries, which the precompiled header lacks.
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/main.cc AND NOT folder STREQUAL order_service)
    conclave_compile_quickly(${folder})
  endif()
endforeach()
