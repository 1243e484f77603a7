add_executable(shared_lock main.cc)
target_link_libraries(shared_lock PRIVATE conclave::sdk)
target_compile_options(shared_lock PRIVATE -Wall -Wextra -Wpedantic)
