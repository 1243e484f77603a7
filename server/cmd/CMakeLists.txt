conclave_program(conclave SOURCES access_control.cc call_metrics.cc check_command.cc descriptors.cc main.cc protobuf_log.cc request_timer.cc restore_command.cc run.cc
  backup_job_metrics.cc component_options.cc data_guard.cc directory_checks.cc disk_metrics.cc etcd_files.cc scheduled_backups.cc service_manager.cc status_command.cc tls_setup.cc
  DEPS api base config etcd_snapshot http member metrics peer rpc)
# The sanitizers bring their own allocators.
if(NOT CONCLAVE_SANITIZE)
  find_package(PkgConfig REQUIRED)
  pkg_check_modules(jemalloc REQUIRED IMPORTED_TARGET jemalloc)
  target_sources(conclave PRIVATE allocator.cc)
  target_link_libraries(conclave PRIVATE PkgConfig::jemalloc)
endif()
conclave_test(program_test SOURCES descriptors.cc descriptors_test.cc protobuf_log.cc protobuf_log_test.cc
  etcd_files.cc status_command.cc status_command_test.cc
  DEPS api base config etcd_snapshot http member)
