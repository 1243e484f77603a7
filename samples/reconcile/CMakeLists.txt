add_executable(reconcile main.cc)
target_link_libraries(reconcile PRIVATE conclave::sdk)
# GCC 12 sees its bug 105651 in any assignment of a literal.
target_compile_options(reconcile PRIVATE -Wall -Wextra -Wpedantic $<$<CXX_COMPILER_ID:GNU>:-Wno-restrict>)
