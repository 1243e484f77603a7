add_executable(service_registry main.cc)
target_link_libraries(service_registry PRIVATE conclave::sdk)
target_compile_options(service_registry PRIVATE -Wall -Wextra -Wpedantic)
