#include "ctl/commands/service_options.h"

#include "ctl/cli/context.h"
#include "ctl/output/failure.h"

namespace ctl {

Option registry_prefix_option() {
  return {.name = "registry-prefix",
          .value = "PREFIX",
          .help = "Key prefix of the service records, such as /microservices/ for Kratos",
          .fallback = "/services/"};
}

conclave::ServiceAdmin open_service_admin(Context& context, const Arguments& arguments) {
  const auto admin = conclave::ServiceAdmin::open(context.client(), arguments.text("registry-prefix"));
  if (!admin) throw Failure(Exit::kBadArguments, "--registry-prefix: " + admin.error().message);
  return *admin;
}

std::vector<std::string> read_tags(const Arguments& arguments) {
  std::vector<std::string> tags;
  if (!arguments.given("tag")) return tags;
  for (const std::string& tag : arguments.setting("tag").values) {
    if (tags.emplace_back(trim(tag)).empty()) throw Failure(Exit::kBadArguments, "--tag must not be empty");
  }
  return tags;
}

}  // namespace ctl
