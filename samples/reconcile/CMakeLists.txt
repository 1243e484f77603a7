add_executable(reconcile main.cc)
target_link_libraries(reconcile PRIVATE conclave::sdk)
target_compile_options(reconcile PRIVATE -Wall -Wextra -Wpedantic)
