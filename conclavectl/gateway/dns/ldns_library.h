// Includes ldns, which redefines `bool` unless <stdbool.h> comes first.
#pragma once

// clang-format off
#include <stdbool.h>
#include <ldns/ldns.h>
// clang-format on
