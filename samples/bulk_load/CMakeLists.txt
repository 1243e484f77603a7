add_executable(bulk_load main.cc)
target_link_libraries(bulk_load PRIVATE conclave::sdk)
target_compile_options(bulk_load PRIVATE -Wall -Wextra -Wpedantic)
