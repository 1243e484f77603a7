#include "prefixes.h"

#include <openssl/pem.h>
#include <openssl/x509.h>

#include <algorithm>
#include <memory>

#include "client/core.h"
#include "conclave/auth.h"
#include "conclave/range_pager.h"
#include "conclave/text.h"

namespace conclave::inline v1::internal::releases {
namespace {

// As servers do, this takes the last common name of the subject.
std::string certificate_user(const std::string& pem) {
  if (pem.empty()) return {};
  const std::unique_ptr<BIO, decltype(&BIO_free)> input(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())),
                                                        BIO_free);
  const std::unique_ptr<X509, decltype(&X509_free)> certificate(
      PEM_read_bio_X509(input.get(), nullptr, nullptr, nullptr), X509_free);
  if (!certificate) return {};
  auto* const subject = X509_get_subject_name(certificate.get());
  std::string user;
  for (int at = -1; (at = X509_NAME_get_index_by_NID(subject, NID_commonName, at)) >= 0;) {
    unsigned char* text = nullptr;
    const int size = ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
    if (size >= 0) user.assign(text, text + size);
    OPENSSL_free(text);
  }
  return user;
}

std::string user_of(const Core& core) {
  if (core.login() != nullptr) return core.login()->user();
  return core.secrets() != nullptr ? certificate_user(core.secrets()->tls()->certificate) : "";
}

// Users may read their own roles.
Result<std::vector<AuthRange>> readable_ranges(const Store& store, const std::string& user) {
  const AuthAdmin admin(store.client());
  const auto roles = admin.roles_of(user, store.call());
  if (!roles) return fail(roles.error());
  std::vector<AuthRange> ranges;
  for (const std::string& role : *roles) {
    if (role == "root") return std::vector{AuthRange::prefix("")};
    const auto permissions = admin.permissions_of(role, store.call());
    if (!permissions) return fail(permissions.error());
    for (const AuthPermission& permission : *permissions) {
      if (permission.access != AuthAccess::kWrite) ranges.push_back(permission.range);
    }
  }
  return ranges;
}

// Reads one key per prefix, however many releases and instances it has.
Status scan_prefixes(const Store& store, const std::string& from, const std::string& to, Prefixes& prefixes) {
  RangePager pager(store.client(), {.key = from, .range_end = to, .limit = 1, .keys_only = true},
                   PageRevision::kLatest);
  while (!pager.done()) {
    const auto found = pager.next({.call = store.call()});
    if (!found) return fail(found.error());
    if (found->kvs.empty()) break;
    const std::string& key = found->kvs.front().key;
    const std::size_t mark = key.find('#');
    if (mark == std::string::npos) continue;
    pager.skip_past(key.substr(0, mark + 1));
    prefixes.names.insert(key.substr(kRoot.size(), mark - kRoot.size()));
  }
  return {};
}

}  // namespace

Result<Prefixes> find_prefixes(const Store& store) {
  const std::string root = std::string(kRoot) + store.prefix();
  Prefixes prefixes;
  const Core& core = Access::core(store.client());
  const std::string user = user_of(core);
  // Starting from the roles keeps denials out of the audit log, but not every version of etcd reports this status.
  if (user.empty() || !AuthAdmin(store.client()).status(store.call()).value_or(AuthStatus{}).enabled) {
    const Status all = scan_prefixes(store, root, prefix_end(root), prefixes);
    if (all) return prefixes;
    if (all.error().code != Code::kPermissionDenied || user.empty()) return fail(all.error());
  }

  prefixes.complete = false;
  const auto ranges = readable_ranges(store, user);
  if (!ranges) return fail(ranges.error());
  const KeySpace& space = core.keys();  // permissions include the client's key prefix
  for (const AuthRange& range : *ranges) {
    const std::string from = std::max(range.key, space.key(root));
    std::string to = space.key(prefix_end(root));
    if (range != AuthRange::from(range.key)) to = std::min(to, range.range_end);
    if (from >= to) continue;
    if (from == space.key(root) && to == space.key(prefix_end(root))) prefixes.complete = true;
    if (auto part = scan_prefixes(store, space.strip(from), space.strip(to), prefixes); !part)
      return fail(part.error());
  }
  return prefixes;
}

}  // namespace conclave::inline v1::internal::releases
