# conclave_boost: Boost's headers, compiled into the namespace conclave_boost. The linker then cannot mix their inline
# functions and static data with the application's copy, whatever version and options that has. cpprestsdk's interface
# contains Boost types, so that transport has to use the ordinary namespace.
add_library(conclave_boost INTERFACE)

# A parent project may provide Boost. Boost's own CMake build has a target and an include directory for each library.
if(NOT TARGET Boost::beast AND NOT TARGET Boost::headers AND NOT TARGET Boost::boost)
  find_package(Boost 1.74 CONFIG REQUIRED)
endif()
if(NOT CONCLAVE_TRANSPORT STREQUAL beast)
  target_link_libraries(conclave_boost INTERFACE $<TARGET_NAME_IF_EXISTS:Boost::headers> $<TARGET_NAME_IF_EXISTS:Boost::boost>)
  return()
endif()

# The namespace, and the names that Asio defines outside it. tests/package/private_symbols.py detects missing ones.
set(names boost asio_detail_posix_thread_function boost_asio_detail_posix_thread_function
  boost_asio_handler_alloc_helpers boost_asio_handler_cont_helpers boost_asio_handler_invoke_helpers)
foreach(function prefer query require require_concept execution_bulk_execute execution_connect execution_execute
        execution_schedule execution_set_done execution_set_error execution_set_value execution_start execution_submit)
  list(APPEND names asio_${function}_fn boost_asio_${function}_fn)  # the prefix depends on the version
endforeach()
foreach(name ${names})
  target_compile_definitions(conclave_boost INTERFACE ${name}=conclave_${name})
endforeach()

# With Clang, Boost 1.74 would use std::result_of, which libc++ does not have in C++20.
target_compile_definitions(conclave_boost INTERFACE BOOST_ASIO_HAS_STD_INVOKE_RESULT=1)

# A parent project's definitions also reach its subdirectories. These would remove Asio's locks, or leave functions for
# the application to define, which it does in the ordinary namespace.
foreach(name ASIO_DISABLE_THREADS DISABLE_THREADS ASIO_SEPARATE_COMPILATION ASIO_DYN_LINK BEAST_SEPARATE_COMPILATION
        ENABLE_ASSERT_HANDLER ENABLE_ASSERT_DEBUG_HANDLER NO_EXCEPTIONS)
  target_compile_options(conclave_boost INTERFACE -UBOOST_${name})
endforeach()

# The directories that contain boost/, among the include directories of the given targets and of all that they link.
function(conclave_boost_roots result)
  set(pending ${ARGN})
  set(seen "")
  set(roots "")
  while(pending)
    list(POP_FRONT pending item)
    if(item IN_LIST seen)
      continue()
    endif()
    list(APPEND seen "${item}")
    if(TARGET "${item}")
      foreach(property INTERFACE_INCLUDE_DIRECTORIES INTERFACE_LINK_LIBRARIES)
        get_property(values TARGET ${item} PROPERTY ${property})
        # Unwraps $<BUILD_INTERFACE:...> and $<$<CONFIG:...>:...>.
        string(REGEX REPLACE [[\$<[A-Z_]+:|\$<|>:?]] ";" values "${values}")
        list(APPEND pending ${values})
      endforeach()
    elseif(IS_ABSOLUTE "${item}" AND IS_DIRECTORY "${item}/boost")
      list(APPEND roots "${item}")
    endif()
  endwhile()
  set(${result} ${roots} PARENT_SCOPE)
endfunction()

# Only the headers are used, so Boost's compiled libraries are neither built nor linked.
conclave_boost_roots(roots Boost::beast Boost::headers Boost::boost)
find_path(conclave_beast_root boost/beast/version.hpp PATHS ${roots} NO_DEFAULT_PATH NO_CMAKE_FIND_ROOT_PATH NO_CACHE)
if(NOT conclave_beast_root)
  # The targets name no directory, or a Boost without Beast. Two versions must not be mixed.
  unset(conclave_beast_root)
  find_path(conclave_beast_root boost/beast/version.hpp NO_CACHE)
  set(roots ${conclave_beast_root})
endif()
if(NOT conclave_beast_root)
  message(FATAL_ERROR "Conclave needs Boost.Beast. Add beast to BOOST_INCLUDE_LIBRARIES, or install Boost (Debian: libboost-dev).")
endif()
message(STATUS "Conclave uses Boost.Beast from ${conclave_beast_root}")
target_include_directories(conclave_boost SYSTEM INTERFACE ${roots})

# Boost includes some headers through macros, where the preprocessor also renames the directory in <boost/...>.
foreach(root ${roots})
  list(FIND roots ${root} index)
  set(alias ${CMAKE_CURRENT_BINARY_DIR}/private_boost/${index})
  file(MAKE_DIRECTORY ${alias})
  file(CREATE_LINK ${root}/boost ${alias}/conclave_boost SYMBOLIC)
  target_include_directories(conclave_boost SYSTEM INTERFACE ${alias})
endforeach()
