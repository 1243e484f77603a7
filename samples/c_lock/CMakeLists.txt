add_executable(c_lock main.c)
target_link_libraries(c_lock PRIVATE conclave::c)
target_compile_options(c_lock PRIVATE -Wall -Wextra -Wpedantic)
