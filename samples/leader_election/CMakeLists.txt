add_executable(leader_election main.cc)
target_link_libraries(leader_election PRIVATE conclave::sdk)
target_compile_options(leader_election PRIVATE -Wall -Wextra -Wpedantic)
