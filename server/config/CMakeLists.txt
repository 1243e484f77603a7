pkg_check_modules(libyaml REQUIRED IMPORTED_TARGET yaml-0.1)
conclave_library(config SOURCES checks.cc config_file.cc duration.cc flag.cc flags_of_others.cc flags_operations.cc flags_security.cc
                         flags_supported.cc help.cc initial_cluster.cc parse.cc processors.cc url.cc yaml_settings.cc
                 DEPS base LIBS absl::strings absl::time PkgConfig::libyaml)
conclave_test(config_test SOURCES config_file_test.cc duration_test.cc flags_operations_test.cc initial_cluster_test.cc parse_test.cc
  processors_test.cc url_test.cc DEPS config)
target_compile_definitions(config_test PRIVATE CONCLAVE_PROJECT_VERSION="${PROJECT_VERSION}")
