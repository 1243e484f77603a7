add_executable(help_desk main.cc)
target_link_libraries(help_desk PRIVATE conclave::sdk)
target_compile_options(help_desk PRIVATE -Wall -Wextra -Wpedantic)
