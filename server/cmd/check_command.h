// `conclave check`: validates the settings and the files that they name, without binding a port or writing.
#pragma once

#include "config/parse.h"

// Reports every finding and returns the exit code. `check_flags` is the validation that precedes a start.
int check_command(config::Parsed& parsed, Status (*check_flags)(config::Parsed&));
