# The conclavectl program. Includes are relative to this directory.
include_directories(.)
add_subdirectory(serve)
add_subdirectory(probe)
add_subdirectory(console)
add_subdirectory(gateway)
add_subdirectory(ctl)
