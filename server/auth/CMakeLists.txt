add_subdirectory(jwt)
