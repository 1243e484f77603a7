# Every subfolder that has a CMakeLists.txt.
file(GLOB folders CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR}/*/CMakeLists.txt)
foreach(folder ${folders})
  get_filename_component(folder ${folder} DIRECTORY)
  add_subdirectory(${folder})
  # The precompiled header lacks the flags of order_service's libraries, and is not C++17.
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/main.cc AND NOT folder MATCHES "^(order_service|cxx17_program)$")
    conclave_compile_quickly(${folder})
  endif()
endforeach()
