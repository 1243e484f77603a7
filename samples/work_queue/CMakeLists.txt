add_executable(work_queue main.cc)
target_link_libraries(work_queue PRIVATE conclave::sdk)
target_compile_options(work_queue PRIVATE -Wall -Wextra -Wpedantic)
