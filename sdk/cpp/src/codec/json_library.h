// nlohmann/json, compiled into the namespace conclave_nlohmann. The linker then cannot mix its inline functions with
// those of the application's copy, whatever version and options that has.
#pragma once

#define nlohmann conclave_nlohmann
#include <nlohmann/json.hpp>
#undef nlohmann
