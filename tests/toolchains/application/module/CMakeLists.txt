# A directory that finds Conclave again, with a tl::expected that the enclosing directory cannot see.
if(NOT TARGET tl::expected)
  add_library(tl::expected INTERFACE IMPORTED)
endif()
find_package(conclave REQUIRED)
