#include "auth/jwt/jwt.h"

#include <jwt.h>
#include <openssl/err.h>
#include <strings.h>

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <limits>
#include <map>

#include "base/text.h"

namespace auth {
namespace {

using JwtPtr = std::unique_ptr<jwt_t, decltype(&jwt_free)>;
struct FreeText {
  void operator()(char* text) const { std::free(text); }
};
using MallocText = std::unique_ptr<char, FreeText>;
using JwtOptions = std::map<std::string, std::string>;

constexpr std::chrono::minutes kDefaultJwtTtl{5};

tl::unexpected<Error> bad_option(const std::string& cause) {
  return fail(Code::kInvalidArgument, "--auth-token: " + cause);
}

Result<JwtOptions> parse_options(std::string_view text) {
  const std::vector<std::string> items = split_at(',', text);
  if (const std::string type = trimmed(items[0]); strcasecmp(type.c_str(), "jwt") != 0) {
    return bad_option("cannot use token type \"" + type + "\"; use simple, without options, or jwt");
  }
  JwtOptions options;
  for (size_t i = 1; i < items.size(); ++i) {
    const std::string option = trimmed(items[i]);
    if (option.empty()) continue;
    const size_t equals = option.find('=');
    const std::string name = trimmed(option.substr(0, equals));
    if (name != "sign-method" && name != "priv-key" && name != "pub-key" && name != "ttl") {
      return bad_option("unknown option \"" + name + "\"; the options are sign-method, priv-key, pub-key and ttl");
    }
    if (equals == std::string::npos) return bad_option("option " + name + " has no value");
    if (!options.emplace(name, trimmed(option.substr(equals + 1))).second) {
      return bad_option("option " + name + " is given twice");
    }
  }
  return options;
}

Result<std::optional<JwtKeyFile>> read_key(const std::string& option, const std::string& path,
                                           const Jwt::ReadFile& read_file) {
  if (path.empty()) return std::optional<JwtKeyFile>();
  auto content = read_file(path);
  if (!content) return bad_option("cannot read " + option + ": " + content.error().message);
  return std::optional(JwtKeyFile{.path = path, .content = std::move(*content)});
}

const unsigned char* key_data(const Bytes& key) { return reinterpret_cast<const unsigned char*>(key.data()); }

// libjwt's base64 decoder stops at a foreign character, so it would accept a valid token with any suffix.
bool is_compact_form(std::string_view token) {
  return token.size() <= kJwtBytesMax && std::ranges::count(token, '.') == 2 && !token.ends_with('.') &&
         token.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_.") ==
             std::string_view::npos;
}

// A non-negative number without its fraction; `absent` if the claim is missing; nothing for any other value.
// jwt_get_grant_int() is not used because it returns 0 for a claim of another type.
std::optional<int64_t> number_claim(jwt_t* jwt, const char* name, std::optional<int64_t> absent = std::nullopt) {
  const MallocText json(jwt_get_grants_json(jwt, name));
  if (!json) return absent;
  const std::string_view text = json.get();
  if (text.find_first_not_of("0123456789.") != std::string_view::npos) return std::nullopt;
  int64_t number = 0;
  if (std::from_chars(text.data(), text.data() + text.size(), number).ec != std::errc()) return std::nullopt;
  return number;
}

}  // namespace

Jwt::Jwt(std::string method, JwtKeys keys, std::chrono::seconds ttl)
    : method_(std::move(method)), keys_(std::move(keys)), ttl_(ttl) {}

Result<std::unique_ptr<Jwt>> Jwt::create(std::string_view options, const ReadFile& read_file,
                                         const ParseDuration& parse_duration) {
  TRY_ASSIGN(JwtOptions values, parse_options(options));
  std::chrono::seconds ttl = kDefaultJwtTtl;
  if (const std::string& text = values["ttl"]; !text.empty()) {
    const auto parsed = parse_duration(text);
    if (!parsed || parsed->count() <= 0) return bad_option("ttl \"" + text + "\" is not a positive duration like 5m");
    ttl = std::chrono::ceil<std::chrono::seconds>(*parsed);
  }
  TRY_ASSIGN(const auto private_key, read_key("priv-key", values["priv-key"], read_file));
  TRY_ASSIGN(const auto public_key, read_key("pub-key", values["pub-key"], read_file));
  std::string method = values["sign-method"];
  for (char& c : method) c = c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  // Errors quote an unsupported method as it was written, such as "EdDSA".
  if (jwt_str_alg(method.c_str()) == JWT_ALG_INVAL || method == "NONE") method = values["sign-method"];
  TRY_ASSIGN(JwtKeys keys, load_jwt_keys(method, private_key, public_key));
  std::unique_ptr<Jwt> jwt(new Jwt(std::move(method), std::move(keys), ttl));
  // Finds an unusable key, such as one too short for the digest, before the first login does.
  if (private_key) TRY(jwt->sign({.user = "root", .revision = 1}, {}));
  return jwt;
}

Result<std::string> Jwt::sign(const JwtClaims& claims, std::chrono::seconds unix_now) const {
  if (keys_.signing.empty()) {
    return fail(Code::kFailedPrecondition, "cannot sign a token: --auth-token has only a public key; add priv-key");
  }
  jwt_t* created = nullptr;
  if (jwt_new(&created) != 0) return fail(Code::kResourceExhausted, "cannot sign a token: out of memory");
  const JwtPtr jwt(created, jwt_free);
  if (claims.user.empty() || claims.user.find('\0') != std::string::npos ||
      jwt_add_grant(jwt.get(), "username", claims.user.c_str()) != 0) {
    return fail(Code::kInvalidArgument, "cannot sign a token: the user name is not UTF-8 text");
  }
  const bool complete = claims.revision <= static_cast<uint64_t>(std::numeric_limits<int64_t>::max()) &&
                        jwt_add_grant_int(jwt.get(), "revision", static_cast<int64_t>(claims.revision)) == 0 &&
                        jwt_add_grant_int(jwt.get(), "exp", (unix_now + ttl_).count()) == 0 &&
                        jwt_set_alg(jwt.get(), jwt_str_alg(method_.c_str()), key_data(keys_.signing),
                                    static_cast<int>(keys_.signing.size())) == 0;
  const MallocText encoded(complete ? jwt_encode_str(jwt.get()) : nullptr);
  ERR_clear_error();
  if (!encoded) return fail(Code::kInternal, "cannot sign a token with " + method_ + " and the key of --auth-token");
  std::string token = encoded.get();
  if (token.size() > kJwtBytesMax)
    return fail(Code::kInvalidArgument, "cannot sign a token: the user name is too long");
  return token;
}

std::optional<Jwt::Verified> Jwt::verify(std::string_view token, std::chrono::seconds unix_now) const {
  if (!is_compact_form(token)) return std::nullopt;
  jwt_t* decoded = nullptr;
  const int error = jwt_decode(&decoded, std::string(token).c_str(), key_data(keys_.verifying),
                               static_cast<int>(keys_.verifying.size()));
  ERR_clear_error();  // a stale entry would fail the next TLS call on this thread
  if (error != 0) return std::nullopt;
  const JwtPtr jwt(decoded, jwt_free);
  // libjwt uses the algorithm that the token names, which could be HMAC with the public key as its secret.
  if (jwt_get_alg(jwt.get()) != jwt_str_alg(method_.c_str())) return std::nullopt;

  const char* const user = jwt_get_grant(jwt.get(), "username");
  const auto revision = number_claim(jwt.get(), "revision");
  const auto expires_at = number_claim(jwt.get(), "exp");
  const auto not_before = number_claim(jwt.get(), "nbf", 0);
  if (user == nullptr || *user == '\0' || !revision || !expires_at || !not_before) return std::nullopt;
  if (unix_now.count() < *not_before || unix_now.count() >= *expires_at) return std::nullopt;
  return Verified{.claims = {.user = user, .revision = static_cast<uint64_t>(*revision)},
                  .expires_at = std::chrono::seconds(*expires_at)};
}

}  // namespace auth
