// Finds all host names of an IP address, like Go's net.LookupAddr. getnameinfo() returns only the first, but a
// Kubernetes pod has one for each service that selects it. An `address` is 4 or 16 bytes.
#pragma once

#include <istream>
#include <string>
#include <string_view>
#include <vector>

namespace peer {

// The names in /etc/hosts or, if it has none, in the PTR records. Blocks on the name servers.
std::vector<std::string> reverse_names(const std::string& address);

std::vector<std::string> names_in_hosts_file(std::istream& file, const std::string& address);
std::string ptr_query_name(const std::string& address);
std::vector<std::string> names_in_ptr_response(std::string_view response);

}  // namespace peer
