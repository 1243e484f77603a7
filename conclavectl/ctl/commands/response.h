// Prints the result of the thread's latest call, with its response header in JSON.
#pragma once

#include <string_view>

#include "ctl/cli/context.h"
#include "ctl/output/json.h"

namespace ctl {

void print_response(const Json& fields);  // {"header": ..., fields}, without empty fields

// For a change that returns nothing: prints `message`, or the header with -w json or -w fields.
void confirm(const Context& context, std::string_view message);

}  // namespace ctl
