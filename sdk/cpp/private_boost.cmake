# conclave_boost: Boost's headers, compiled into the namespace conclave_boost. The linker then cannot mix their inline
# functions and static data with the application's copy, whatever version and options that has. cpprestsdk's interface
# contains Boost types, so that transport has to use the ordinary namespace.
add_library(conclave_boost INTERFACE)
target_link_libraries(conclave_boost INTERFACE Boost::headers)
if(NOT CONCLAVE_TRANSPORT STREQUAL beast)
  return()
endif()

# The namespace, and the names that Asio defines outside it. tests/package/private_symbols.py detects missing ones.
set(names boost boost_asio_detail_posix_thread_function
  boost_asio_handler_alloc_helpers boost_asio_handler_cont_helpers boost_asio_handler_invoke_helpers)
foreach(function prefer query require require_concept execution_bulk_execute execution_connect execution_execute
        execution_schedule execution_set_done execution_set_error execution_set_value execution_start execution_submit)
  list(APPEND names asio_${function}_fn boost_asio_${function}_fn)  # the prefix depends on the version
endforeach()
foreach(name ${names})
  target_compile_definitions(conclave_boost INTERFACE ${name}=conclave_${name})
endforeach()

# A parent project's definitions also reach its subdirectories. These would remove Asio's locks, or leave functions for
# the application to define, which it does in the ordinary namespace.
foreach(name ASIO_DISABLE_THREADS DISABLE_THREADS ASIO_SEPARATE_COMPILATION ASIO_DYN_LINK BEAST_SEPARATE_COMPILATION
        ENABLE_ASSERT_HANDLER ENABLE_ASSERT_DEBUG_HANDLER NO_EXCEPTIONS)
  target_compile_options(conclave_boost INTERFACE -UBOOST_${name})
endforeach()

# Boost includes some headers through macros, where the preprocessor also renames the directory in <boost/...>.
get_target_property(hints Boost::headers INTERFACE_INCLUDE_DIRECTORIES)
find_path(conclave_boost_root boost/version.hpp HINTS ${hints} ${Boost_INCLUDE_DIRS} REQUIRED NO_CACHE)
set(alias ${CMAKE_CURRENT_BINARY_DIR}/private_boost)
file(MAKE_DIRECTORY ${alias})
file(CREATE_LINK ${conclave_boost_root}/boost ${alias}/conclave_boost SYMBOLIC)
target_include_directories(conclave_boost SYSTEM INTERFACE ${alias})
