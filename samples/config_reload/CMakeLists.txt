add_executable(config_reload main.cc)
target_link_libraries(config_reload PRIVATE conclave::sdk)
target_compile_options(config_reload PRIVATE -Wall -Wextra -Wpedantic)
