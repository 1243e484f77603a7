// user add, delete, get, list, passwd, grant-role and revoke-role.
#include "conclave/auth.h"
#include "ctl/cli/input.h"
#include "ctl/commands/fields.h"
#include "ctl/commands/response.h"
#include "ctl/commands/role.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

std::string read_new_password(const Arguments& arguments, const std::string& user) {
  if (arguments.given("new-user-password") && arguments.given("new-user-password-file"))
    throw Failure(Exit::kBadArguments, "--new-user-password and --new-user-password-file cannot be combined");
  if (arguments.given("new-user-password")) return arguments.text("new-user-password");
  if (arguments.given("new-user-password-file")) return read_password_file(arguments.text("new-user-password-file"));
  if (!arguments.flag("interactive")) return bare_password(read_password_line(stdin));
  std::string password = prompt_password("Password of " + user + ": ");
  if (password != prompt_password("Type password of " + user + " again for confirmation: "))
    throw Failure(Exit::kBadArguments, "the passwords differ");
  return password;
}

std::string require_password(std::string password) {
  if (password.empty()) throw Failure(Exit::kBadArguments, "the new password is empty");
  return password;
}

void run_user_add(Context& context, const Arguments& arguments) {
  const conclave::AuthAdmin admin(context.client());
  std::string user = arguments.positional[0];
  const bool password_option = arguments.given("new-user-password") || arguments.given("new-user-password-file");
  if (arguments.flag("no-password")) {
    if (password_option) throw Failure(Exit::kBadArguments, "--no-password cannot be combined with a password");
    admin.add_user_without_password(user).or_throw();
  } else {
    const std::size_t colon = password_option ? std::string::npos : user.find(':');
    const std::string password =
        colon == std::string::npos ? read_new_password(arguments, user) : user.substr(colon + 1);
    user = user.substr(0, colon);
    admin.add_user(user, require_password(password)).or_throw();
  }
  confirm(context, "User " + user + " created");
}

void run_user_passwd(Context& context, const Arguments& arguments) {
  const conclave::AuthAdmin admin(context.client());
  const std::string& user = arguments.positional[0];
  admin.change_password(user, require_password(read_new_password(arguments, user))).or_throw();
  confirm(context, "Password updated");
}

void run_user_delete(Context& context, const Arguments& arguments) {
  conclave::AuthAdmin(context.client()).delete_user(arguments.positional[0]).or_throw();
  confirm(context, "User " + arguments.positional[0] + " deleted");
}

void run_user_get(Context& context, const Arguments& arguments) {
  const std::string& user = arguments.positional[0];
  const std::vector<std::string> roles = conclave::AuthAdmin(context.client()).roles_of(user).or_throw();
  if (context.fields() && !arguments.flag("detail")) {
    FieldPrinter(context).header().joined("Roles", roles);
    return;
  }
  context.json() ? print_response({{"roles", roles}}) : print_line("User: " + escape(user));
  if (arguments.flag("detail")) {
    for (const std::string& role : roles) {
      if (!context.json()) print_line("");
      show_role(context, role);
    }
  } else if (!context.json()) {
    print_line((roles.empty() ? "Roles:" : "Roles: ") + escape(join(roles, " ")));
  }
}

void run_user_list(Context& context, const Arguments&) {
  const std::vector<std::string> users = conclave::AuthAdmin(context.client()).users().or_throw();
  if (context.json()) return print_response({{"users", users}});
  if (context.fields()) {
    FieldPrinter(context).header().joined("Users", users);
    return;
  }
  for (const std::string& user : users) print_line(escape(user));
}

void run_user_grant_role(Context& context, const Arguments& arguments) {
  conclave::AuthAdmin(context.client()).grant_role(arguments.positional[0], arguments.positional[1]).or_throw();
  confirm(context, "Role " + arguments.positional[1] + " is granted to user " + arguments.positional[0]);
}

void run_user_revoke_role(Context& context, const Arguments& arguments) {
  conclave::AuthAdmin(context.client()).revoke_role(arguments.positional[0], arguments.positional[1]).or_throw();
  confirm(context, "Role " + arguments.positional[1] + " is revoked from user " + arguments.positional[0]);
}

std::vector<Command> user_commands() {
  const std::vector<Option> password_options = {
      {.name = "interactive", .help = "With =false, read the password from standard input", .fallback = "true"},
      {.name = "new-user-password", .value = "PASSWORD", .help = "The new password; other processes can see it"},
      {.name = "new-user-password-file", .value = "FILE", .help = "File that contains the new password"}};
  std::vector<Option> add_options = password_options;
  add_options.push_back({.name = "no-password", .help = "The user logs in only with a client certificate"});
  return {{.name = "user",
           .summary = "Manage users",
           .subcommands = {
               {.name = "add",
                .usage = "USER[:PASSWORD]",
                .min_arguments = 1,
                .max_arguments = 1,
                .summary = "Create a user; prompts for the password",
                .example = "conclavectl user add alice\n"
                           "conclavectl user add orders --new-user-password-file orders.password",
                .options = add_options,
                .run = run_user_add},
               {.name = "delete",
                .usage = "USER",
                .min_arguments = 1,
                .max_arguments = 1,
                .summary = "Delete a user",
                .example = "conclavectl user delete alice",
                .run = run_user_delete},
               {.name = "get",
                .usage = "USER",
                .min_arguments = 1,
                .max_arguments = 1,
                .summary = "Show a user's roles",
                .example = "conclavectl user get alice --detail",
                .options = {{.name = "detail", .help = "Also show the permissions of each role"}},
                .run = run_user_get},
               {.name = "grant-role",
                .aliases = {"grant"},
                .usage = "USER ROLE",
                .min_arguments = 2,
                .max_arguments = 2,
                .summary = "Give a role to a user",
                .example = "conclavectl user grant-role alice orders",
                .run = run_user_grant_role},
               {.name = "list", .summary = "List all users", .example = "conclavectl user list", .run = run_user_list},
               {.name = "passwd",
                .usage = "USER",
                .min_arguments = 1,
                .max_arguments = 1,
                .summary = "Change a user's password",
                .example = "conclavectl user passwd alice",
                .options = password_options,
                .run = run_user_passwd},
               {.name = "revoke-role",
                .aliases = {"revoke"},
                .usage = "USER ROLE",
                .min_arguments = 2,
                .max_arguments = 2,
                .summary = "Take a role from a user",
                .example = "conclavectl user revoke-role alice orders",
                .run = run_user_revoke_role}}}};
}

const Registrar user_registrar(user_commands);

}  // namespace
}  // namespace ctl
