# The C++ SDK first, as the others are made from it; then every other subfolder that has a CMakeLists.txt.
add_subdirectory(cpp)
file(GLOB folders CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR}/*/CMakeLists.txt)
list(REMOVE_ITEM folders c/CMakeLists.txt cpp/CMakeLists.txt python/CMakeLists.txt releases/CMakeLists.txt)
foreach(folder ${folders})
  get_filename_component(folder ${folder} DIRECTORY)
  add_subdirectory(${folder})
endforeach()
# These come last, because they use the optional components that were found.
add_subdirectory(c)
add_subdirectory(python/native)
add_subdirectory(releases)
