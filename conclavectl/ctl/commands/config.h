// The subcommands of `config`. config.cc declares them.
#pragma once

#include "conclave/config_releases.h"
#include "ctl/cli/context.h"

namespace ctl {

// The releases of the prefix in this positional argument.
conclave::ConfigReleases open_releases(Context& context, const Arguments& arguments, std::size_t position = 0);

// If the error is a denial, throws a Failure that names the permissions for this prefix.
void explain_config_denial(const conclave::Error& error, const conclave::ConfigReleases& releases);

// config_change.cc
void run_config_publish(Context& context, const Arguments& arguments);
void run_config_rollback(Context& context, const Arguments& arguments);
void run_config_promote(Context& context, const Arguments& arguments);
void run_config_abort(Context& context, const Arguments& arguments);
void run_config_retention(Context& context, const Arguments& arguments);

// config_inspect.cc
void run_config_list(Context& context, const Arguments& arguments);
void run_config_status(Context& context, const Arguments& arguments);
void run_config_get(Context& context, const Arguments& arguments);
void run_config_history(Context& context, const Arguments& arguments);
void run_config_diff(Context& context, const Arguments& arguments);

// config_schema.cc
conclave::ReleaseSchema read_release_schema(const std::string& path, const Arguments& arguments);
void run_config_schema_set(Context& context, const Arguments& arguments);
void run_config_schema_get(Context& context, const Arguments& arguments);
void run_config_schema_remove(Context& context, const Arguments& arguments);

// config_check.cc
void run_config_check(Context& context, const Arguments& arguments);

}  // namespace ctl
