// The files of the web application, and the headers that confine it.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "console/backend/api.h"

namespace console {

// Contents by file name. console/embed.cmake generates the definition.
const std::map<std::string_view, std::string_view>& embedded_files();

// Serves /assets/NAME. Every other path is a page of the application, and gets index.html.
HttpResponse serve_asset(const std::string& path, const std::string& nonce);

// `nonce`, if not empty, lets the editor add its style sheet.
void add_security_headers(HttpResponse& response, const std::string& nonce);

}  // namespace console
