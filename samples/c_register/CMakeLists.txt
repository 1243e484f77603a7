add_executable(c_register main.c)
target_link_libraries(c_register PRIVATE conclave::c)
target_compile_options(c_register PRIVATE -Wall -Wextra -Wpedantic)
