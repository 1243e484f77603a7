// Lets the reloaders of the shared C library and of the Python package merge YAML and TOML layers. The static library
// leaves this file out, so that its users need no further library.
#ifdef CONCLAVE_WITH_TOML
#include "conclave/toml.h"
#endif
#ifdef CONCLAVE_WITH_YAML
#include "conclave/yaml.h"
#endif
