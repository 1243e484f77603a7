#include "peer/reverse_names.h"

#include <arpa/inet.h>
#include <arpa/nameser.h>
#include <resolv.h>

#include <array>
#include <fstream>
#include <sstream>

namespace peer {

std::vector<std::string> names_in_hosts_file(std::istream& file, const std::string& address) {
  const int family = address.size() == sizeof(in_addr) ? AF_INET : AF_INET6;
  std::vector<std::string> names;
  for (std::string line; std::getline(file, line);) {
    std::istringstream words(line.substr(0, line.find('#')));
    std::string word;
    std::string listed(sizeof(in6_addr), '\0');
    if (!(words >> word) || ::inet_pton(family, word.c_str(), listed.data()) != 1 || !listed.starts_with(address))
      continue;
    while (words >> word) {
      if (word.ends_with('.')) word.pop_back();
      names.push_back(word);
    }
  }
  return names;
}

std::string ptr_query_name(const std::string& address) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  const bool v4 = address.size() == sizeof(in_addr);
  std::string name = v4 ? "in-addr.arpa" : "ip6.arpa";
  for (const char c : address) {
    const auto byte = static_cast<unsigned char>(c);
    name.insert(0, v4 ? std::to_string(byte) + "."
                      : std::string{kDigits[byte % kDigits.size()], '.', kDigits[byte / kDigits.size()], '.'});
  }
  return name;
}

std::vector<std::string> names_in_ptr_response(std::string_view response) {
  ns_msg message{};
  const auto* const bytes = reinterpret_cast<const unsigned char*>(response.data());
  if (::ns_initparse(bytes, static_cast<int>(response.size()), &message) != 0) return {};
  std::vector<std::string> names;
  for (int i = 0; i < ns_msg_count(message, ns_s_an); ++i) {
    ns_rr record{};
    std::array<char, NS_MAXDNAME> name{};
    if (::ns_parserr(&message, ns_s_an, i, &record) != 0 || record.type != ns_t_ptr) continue;
    if (::dn_expand(bytes, bytes + response.size(), record.rdata, name.data(), NS_MAXDNAME) < 0) continue;
    // An escaped dot is part of a label and must not match a wildcard's suffix.
    if (std::string text = name.data(); text.find('\\') == std::string::npos) names.push_back(std::move(text));
  }
  return names;
}

std::vector<std::string> reverse_names(const std::string& address) {
  std::ifstream hosts("/etc/hosts");
  if (auto names = names_in_hosts_file(hosts, address); !names.empty()) return names;
  std::string response(NS_MAXMSG, '\0');
  const int size = ::res_query(ptr_query_name(address).c_str(), ns_c_in, ns_t_ptr,
                               reinterpret_cast<unsigned char*>(response.data()), NS_MAXMSG);
  if (size < 0) return {};
  return names_in_ptr_response(std::string_view(response).substr(0, static_cast<size_t>(size)));
}

}  // namespace peer
