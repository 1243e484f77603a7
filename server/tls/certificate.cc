#include "tls/certificate.h"

#include <openssl/x509v3.h>

#include <algorithm>
#include <ctime>
#include <format>

#include "base/text.h"
#include "base/utf8.h"

namespace http {
namespace {

std::string bytes_of(const ASN1_STRING* text) {
  return {reinterpret_cast<const char*>(ASN1_STRING_get0_data(text)), static_cast<size_t>(ASN1_STRING_length(text))};
}

}  // namespace

Certificate share_certificate(X509* certificate) {
  X509_up_ref(certificate);
  return {certificate, X509_free};
}

std::string common_name(const X509& certificate) {
  const X509_NAME* const subject = X509_get_subject_name(&certificate);
  int last = -1;
  for (int at = -1; (at = X509_NAME_get_index_by_NID(subject, NID_commonName, at)) >= 0;) last = at;
  if (last < 0) return {};
  unsigned char* text = nullptr;
  const int size = ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, last)));
  if (size < 0) return {};
  std::string name(reinterpret_cast<const char*>(text), static_cast<size_t>(size));
  OPENSSL_free(text);
  if (name.find('\0') != std::string::npos || !is_utf8(name)) name.clear();
  return name;
}

AlternativeNames alternative_names(const X509& certificate) {
  AlternativeNames found;
  const std::unique_ptr<GENERAL_NAMES, decltype(&GENERAL_NAMES_free)> names(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(&certificate, NID_subject_alt_name, nullptr, nullptr)),
      GENERAL_NAMES_free);
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    int type = 0;
    const void* const value = GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names.get(), i), &type);
    if (type == GEN_DNS) found.dns.push_back(bytes_of(static_cast<const ASN1_STRING*>(value)));
    if (type == GEN_IPADD) found.addresses.push_back(bytes_of(static_cast<const ASN1_STRING*>(value)));
  }
  return found;
}

bool is_ip_address(const std::string& host) {
  ASN1_OCTET_STRING* const address = a2i_IPADDRESS(host.c_str());
  const bool parsed = address != nullptr;
  ASN1_OCTET_STRING_free(address);
  return parsed;
}

bool is_valid_for(X509& certificate, const std::string& host) {
  if (is_ip_address(host)) return X509_check_ip_asc(&certificate, host.c_str(), 0) == 1;
  // X509_check_host() refuses wildcards that Go accepts, such as "*.etcd" and those with an underscore.
  const std::string name = lower_case(host.ends_with('.') ? host.substr(0, host.size() - 1) : host);
  if (name.empty() || name.starts_with('.')) return false;
  const size_t dot = name.find('.');
  const std::string wildcard = dot == std::string::npos ? name : "*" + name.substr(dot);
  return std::ranges::any_of(alternative_names(certificate).dns, [&](const std::string& listed) {
    return lower_case(listed) == name || lower_case(listed) == wildcard;
  });
}

std::optional<std::string> validity_problem(const X509& certificate) {
  if (X509_cmp_current_time(X509_get0_notAfter(&certificate)) < 0) return "the certificate has expired";
  if (X509_cmp_current_time(X509_get0_notBefore(&certificate)) > 0) return "the certificate is not valid yet";
  return std::nullopt;
}

std::string serial_text(const X509& certificate) {
  std::string text;
  for (const unsigned char byte : bytes_of(X509_get0_serialNumber(&certificate))) text += std::format("{:02x}", byte);
  return text;
}

int64_t unix_seconds(const ASN1_TIME& time) {
  std::tm parts{};
  return ASN1_TIME_to_tm(&time, &parts) == 1 ? ::timegm(&parts) : 0;
}

}  // namespace http
