add_executable(order_lock main.cc)
target_link_libraries(order_lock PRIVATE conclave::sdk)
target_compile_options(order_lock PRIVATE -Wall -Wextra -Wpedantic)
