pkg_check_modules(LDNS REQUIRED IMPORTED_TARGET ldns)
