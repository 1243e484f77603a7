// Translates the server's configuration into the options of its components.
#pragma once

#include <string>
#include <vector>

#include "config/options.h"
#include "http/server.h"
#include "member/runtime/options.h"

std::vector<std::string> texts(const std::vector<config::Url>& urls);

http::ServerOptions server_options(const config::Options& from, size_t connections_max, http::BatchHooks hooks);

member::Options member_options(const config::Options& from);
