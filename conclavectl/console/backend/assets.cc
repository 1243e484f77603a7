#include "console/backend/assets.h"

#include <absl/strings/str_replace.h>

#include <algorithm>

#include "console/backend/api.h"

namespace console {
namespace {

const char* media_type(std::string_view name) {
  if (name.ends_with(".html")) return "text/html; charset=utf-8";
  if (name.ends_with(".js")) return "text/javascript; charset=utf-8";
  if (name.ends_with(".css")) return "text/css; charset=utf-8";
  return name.ends_with(".svg") ? "image/svg+xml" : "text/plain; charset=utf-8";
}

// A relative URL also works below a path that a proxy removes.
std::string relative_root(std::string_view path) {
  std::string root = ".";
  for (auto depth = std::ranges::count(path, '/'); depth > 1; --depth) root += "/..";
  return root;
}

}  // namespace

HttpResponse serve_asset(const std::string& path, const std::string& nonce) {
  constexpr std::string_view kDirectory = "/assets/";
  const std::string name = path.starts_with(kDirectory) ? path.substr(kDirectory.size()) : "index.html";
  const auto file = embedded_files().find(name);
  if (file == embedded_files().end()) throw ApiError(HttpStatus::kNotFound, "there is no such file");
  std::string body(file->second);
  if (name == "index.html") absl::StrReplaceAll({{"CSP_NONCE", nonce}, {"RELATIVE_ROOT", relative_root(path)}}, &body);
  return {.headers = {{"Content-Type", media_type(name)}, {"Cache-Control", "no-cache"}}, .body = std::move(body)};
}

void add_security_headers(HttpResponse& response, const std::string& nonce) {
  const std::string policy = "default-src 'none'; script-src 'self'; style-src 'self'" +
                             (nonce.empty() ? "" : " 'nonce-" + nonce + "'") +
                             "; img-src 'self' data:; connect-src 'self'; base-uri 'none'; form-action 'none'; "
                             "frame-ancestors 'none'; require-trusted-types-for 'script'";
  response.headers.insert(response.headers.end(), {{"Content-Security-Policy", policy},
                                                   {"X-Content-Type-Options", "nosniff"},
                                                   {"Referrer-Policy", "same-origin"},
                                                   {"Cross-Origin-Opener-Policy", "same-origin"},
                                                   {"Cross-Origin-Resource-Policy", "same-origin"}});
}

}  // namespace console
