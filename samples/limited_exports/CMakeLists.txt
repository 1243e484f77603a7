add_executable(limited_exports main.cc)
target_link_libraries(limited_exports PRIVATE conclave::sdk)
target_compile_options(limited_exports PRIVATE -Wall -Wextra -Wpedantic)
