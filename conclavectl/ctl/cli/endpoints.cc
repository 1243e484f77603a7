#include "ctl/cli/endpoints.h"

#include "conclave/cluster_admin.h"

namespace ctl {

std::vector<std::string> cluster_endpoints(Context& context) {
  const auto members = conclave::ClusterAdmin(context.client()).members({.serializable = true}).or_throw();
  std::vector<std::string> endpoints;
  for (const conclave::ClusterMember& member : members)
    endpoints.insert(endpoints.end(), member.client_urls.begin(), member.client_urls.end());
  return endpoints;
}

std::vector<std::string> selected_endpoints(Context& context, const Arguments& arguments) {
  context.client();  // validates the options
  return arguments.flag("cluster") ? cluster_endpoints(context) : context.options().endpoints;
}

std::vector<conclave::Result<conclave::MemberStatus>> query_statuses(Context& context,
                                                                     const std::vector<std::string>& endpoints) {
  return query_endpoints(context, endpoints, [](const conclave::Maintenance& member) { return member.status(); });
}

}  // namespace ctl
