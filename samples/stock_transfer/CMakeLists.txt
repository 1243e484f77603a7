add_executable(stock_transfer main.cc)
target_link_libraries(stock_transfer PRIVATE conclave::sdk)
target_compile_options(stock_transfer PRIVATE -Wall -Wextra -Wpedantic)
