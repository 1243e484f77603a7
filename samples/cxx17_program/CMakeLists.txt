# PRIVATE keeps the SDK's headers, and with them C++20, out of the targets that link this library.
add_library(coordination STATIC coordination.cc)
target_link_libraries(coordination PRIVATE conclave::sdk)
target_compile_options(coordination PRIVATE -Wall -Wextra -Wpedantic)

add_executable(cxx17_program main.cc)
set_target_properties(cxx17_program PROPERTIES CXX_STANDARD 17)
target_link_libraries(cxx17_program PRIVATE coordination)
target_compile_options(cxx17_program PRIVATE -Wall -Wextra -Wpedantic)
