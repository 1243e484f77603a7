add_executable(rounds main.cc)
target_link_libraries(rounds PRIVATE conclave::sdk)
target_compile_options(rounds PRIVATE -Wall -Wextra -Wpedantic)
