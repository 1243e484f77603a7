// role add, delete, get, list, grant-permission and revoke-permission.
#include "ctl/commands/role.h"

#include "conclave/auth.h"
#include "conclave/text.h"
#include "ctl/commands/fields.h"
#include "ctl/commands/response.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

std::string interval_text(const std::string& key, const std::string& end) {
  return "[" + key + ", " + (end == std::string(1, '\0') ? "<open ended>" : end + ")");
}

void print_permitted_ranges(const std::vector<conclave::AuthPermission>& permissions, conclave::AuthAccess access) {
  for (const auto& [granted, range] : permissions) {
    if (granted != access && granted != conclave::AuthAccess::kReadWrite) continue;
    std::string text = range.range_end.empty() ? range.key : interval_text(range.key, range.range_end);
    if (!range.key.empty() && range == conclave::AuthRange::prefix(range.key)) text += " (prefix " + range.key + ")";
    print_line("\t" + escape(text));
  }
}

// The positional arguments from `first` on are KEY [RANGE_END].
conclave::AuthRange permission_range(const Arguments& arguments, std::size_t first) {
  arguments.forbid_together("prefix", "from-key");
  const std::string& key = arguments.positional[first];
  const bool has_end = arguments.positional.size() > first + 1;
  if (has_end && (arguments.flag("prefix") || arguments.flag("from-key")))
    throw Failure(Exit::kBadArguments, "RANGE_END cannot be combined with --prefix or --from-key");
  if (arguments.flag("prefix")) return conclave::AuthRange::prefix(key);
  if (arguments.flag("from-key")) return conclave::AuthRange::from(key);
  return {.key = key.empty() ? std::string(1, '\0') : key, .range_end = has_end ? arguments.positional.back() : ""};
}

conclave::AuthAccess parse_access(const std::string& text) {
  const std::string name = lower_case(text);
  if (name == "read") return conclave::AuthAccess::kRead;
  if (name == "write") return conclave::AuthAccess::kWrite;
  if (name == "readwrite") return conclave::AuthAccess::kReadWrite;
  throw Failure(Exit::kBadArguments, "\"" + text + "\" is not a permission type; use read, write or readwrite");
}

void run_role_add(Context& context, const Arguments& arguments) {
  conclave::AuthAdmin(context.client()).add_role(arguments.positional[0]).or_throw();
  confirm(context, "Role " + arguments.positional[0] + " created");
}

void run_role_delete(Context& context, const Arguments& arguments) {
  conclave::AuthAdmin(context.client()).delete_role(arguments.positional[0]).or_throw();
  confirm(context, "Role " + arguments.positional[0] + " deleted");
}

void run_role_get(Context& context, const Arguments& arguments) { show_role(context, arguments.positional[0]); }

void run_role_list(Context& context, const Arguments&) {
  const std::vector<std::string> roles = conclave::AuthAdmin(context.client()).roles().or_throw();
  if (context.json()) return print_response({{"roles", roles}});
  if (context.fields()) {
    FieldPrinter(context).header().joined("Roles", roles);
    return;
  }
  for (const std::string& role : roles) print_line(escape(role));
}

void run_role_grant(Context& context, const Arguments& arguments) {
  const conclave::AuthPermission permission{parse_access(arguments.positional[1]), permission_range(arguments, 2)};
  conclave::AuthAdmin(context.client()).grant_permission(arguments.positional[0], permission).or_throw();
  confirm(context, "Role " + arguments.positional[0] + " updated");
}

void run_role_revoke(Context& context, const Arguments& arguments) {
  const std::string& role = arguments.positional[0];
  const std::string& key = arguments.positional[1];
  const conclave::AuthRange range = permission_range(arguments, 1);
  conclave::AuthAdmin(context.client()).revoke_permission(role, range).or_throw();
  const std::string keys = range.range_end.empty() ? "key " + key : "range " + interval_text(key, range.range_end);
  confirm(context, "Permission of " + keys + " is revoked from role " + role);
}

std::vector<Command> role_commands() {
  const std::vector<Option> range_options = {{.name = "prefix", .help = "The keys that start with KEY"},
                                             {.name = "from-key", .help = "KEY and all keys after it"}};
  return {{.name = "role",
           .summary = "Manage roles and their permissions",
           .subcommands = {
               {.name = "add",
                .usage = "ROLE",
                .min_arguments = 1,
                .max_arguments = 1,
                .summary = "Create a role",
                .example = "conclavectl role add orders",
                .run = run_role_add},
               {.name = "delete",
                .usage = "ROLE",
                .min_arguments = 1,
                .max_arguments = 1,
                .summary = "Delete a role and revoke it from all users",
                .example = "conclavectl role delete orders",
                .run = run_role_delete},
               {.name = "get",
                .usage = "ROLE",
                .min_arguments = 1,
                .max_arguments = 1,
                .summary = "Show a role's permissions",
                .example = "conclavectl role get orders",
                .run = run_role_get},
               {.name = "grant-permission",
                .aliases = {"grant"},
                .usage = "ROLE read|write|readwrite KEY [RANGE_END]",
                .min_arguments = 3,
                .max_arguments = 4,
                .summary = "Give a role access to keys",
                .example = "conclavectl role grant-permission orders readwrite orders/ --prefix",
                .options = range_options,
                .run = run_role_grant},
               {.name = "list", .summary = "List all roles", .example = "conclavectl role list", .run = run_role_list},
               {.name = "revoke-permission",
                .aliases = {"revoke"},
                .usage = "ROLE KEY [RANGE_END]",
                .min_arguments = 2,
                .max_arguments = 3,
                .summary = "Remove a permission from a role",
                .example = "conclavectl role revoke-permission orders orders/ --prefix",
                .options = range_options,
                .run = run_role_revoke}}}};
}

const Registrar role_registrar(role_commands);

}  // namespace

void show_role(Context& context, const std::string& role) {
  auto permissions = conclave::AuthAdmin(context.client()).permissions_of(role).or_throw();
  if (context.json()) {
    Json list = Json::array();
    for (const auto& [access, range] : permissions) {
      list.push_back(without_empty({{"permType", static_cast<int>(access)},
                                    {"key", conclave::base64_encode(range.key)},
                                    {"range_end", conclave::base64_encode(range.range_end)}}));
    }
    return print_response({{"perm", list}});
  }
  if (context.fields()) {
    constexpr const char* kAccessNames[] = {" READ", " WRITE", " READWRITE"};  // etcdctl prints a second space
    FieldPrinter(context).header();
    for (const auto& [access, range] : permissions) {
      FieldPrinter(context)
          .plain("PermType", kAccessNames[static_cast<int>(access)])
          .text("Key", range.key)
          .text("RangeEnd", range.range_end);
    }
    return;
  }
  if (role == "root" && permissions.empty())  // etcd 3.4 does not report its implicit permission
    permissions.push_back({conclave::AuthAccess::kReadWrite, {.range_end = std::string(1, '\0')}});
  print_line("Role " + escape(role) + "\nKV Read:");
  print_permitted_ranges(permissions, conclave::AuthAccess::kRead);
  print_line("KV Write:");
  print_permitted_ranges(permissions, conclave::AuthAccess::kWrite);
}

}  // namespace ctl
