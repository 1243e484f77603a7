// lease grant, revoke, timetolive, list and keep-alive.
#include "conclave/lease.h"

#include <thread>

#include "conclave/cluster_admin.h"
#include "conclave/text.h"
#include "ctl/cli/context.h"
#include "ctl/commands/fields.h"
#include "ctl/commands/response.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

conclave::LeaseId lease_argument(const Arguments& arguments) {
  return static_cast<conclave::LeaseId>(parse_hex_id(arguments.positional[0], "lease ID"));
}

std::string lease_text(conclave::LeaseId lease) { return pad_left(hex_id(static_cast<std::uint64_t>(lease)), 16, '0'); }

// etcdctl puts the header's fields at the top level of these responses, and keeps empty fields.
void print_lease_result(const Context& context, const Json& fields, const std::string& text) {
  if (!context.json()) return print_line(text);
  Json json = header_json(Context::header());
  json.update(fields);
  print_json(json);
}

void run_lease_grant(Context& context, const Arguments& arguments) {
  const std::chrono::seconds ttl(parse_number(arguments.positional[0], "TTL in seconds"));
  const conclave::Lease lease = conclave::grant_lease(context.client(), ttl).or_throw();
  if (context.fields()) {
    FieldPrinter(context).header().lease("ID", lease.id).integer("TTL", lease.ttl.count());
    return;
  }
  print_lease_result(context, {{"ID", number(lease.id)}, {"TTL", lease.ttl.count()}, {"Error", ""}},
                     "lease " + lease_text(lease.id) + " granted with TTL(" + std::to_string(lease.ttl.count()) + "s)");
}

void run_lease_revoke(Context& context, const Arguments& arguments) {
  const conclave::LeaseId lease = lease_argument(arguments);
  conclave::revoke_lease(context.client(), lease).or_throw();
  confirm(context, "lease " + lease_text(lease) + " revoked");
}

void run_lease_time_to_live(Context& context, const Arguments& arguments) {
  const conclave::LeaseId lease = lease_argument(arguments);
  auto found = conclave::lease_time_to_live(context.client(), lease, {.keys = arguments.flag("keys")});
  const bool expired = !found && found.error().code == conclave::Code::kNotFound;
  const auto info = expired ? conclave::LeaseInfo{.remaining = std::chrono::seconds(-1)} : std::move(found).or_throw();
  if (context.fields()) {
    FieldPrinter(context)
        .header()
        .lease("ID", lease)
        .integer("TTL", info.remaining.count())
        .integer("GrantedTTL", info.ttl.count())
        .each("Key", info.keys);
    return;
  }
  Json keys;
  for (const std::string& key : info.keys) keys.push_back(conclave::base64_encode(key));
  std::string text = " granted with TTL(" + std::to_string(info.ttl.count()) + "s), remaining(" +
                     std::to_string(info.remaining.count()) + "s)";
  if (arguments.flag("keys")) text += ", attached keys([" + escape(join(info.keys, " ")) + "])";
  print_lease_result(
      context,
      {{"id", number(lease)}, {"ttl", info.remaining.count()}, {"granted-ttl", info.ttl.count()}, {"keys", keys}},
      "lease " + lease_text(lease) + (expired ? " already expired" : text));
}

void run_lease_list(Context& context, const Arguments&) {
  const std::vector<conclave::LeaseId> leases = conclave::ClusterAdmin(context.client()).leases().or_throw();
  if (context.fields()) {
    FieldPrinter(context).header();
    for (const conclave::LeaseId lease : leases) FieldPrinter(context).lease("ID", lease);
    return;
  }
  Json list = Json::array();
  std::string text = "found " + std::to_string(leases.size()) + " leases";
  for (const conclave::LeaseId lease : leases) {
    list.push_back({{"id", number(lease)}});
    text += "\n" + lease_text(lease);
  }
  print_lease_result(context, {{"leases", list}}, text);
}

// A login fails between a password change and the update of --password-file.
bool may_renew_later(const conclave::Error& error) {
  if (error.detail.cause == conclave::ErrorCause::kLoginFailed) return true;
  return error.code != conclave::Code::kNotFound && error.outcome != conclave::Outcome::kNeverWorks;
}

void run_lease_keep_alive(Context& context, const Arguments& arguments) {
  const conclave::LeaseId lease = lease_argument(arguments);
  queue_diagnostics();
  std::chrono::seconds ttl = conclave::keep_lease_alive(context.client(), lease).or_throw();
  for (;;) {
    if (context.fields()) {
      FieldPrinter(context).header().lease("ID", lease).integer("TTL", ttl.count());
    } else {
      print_lease_result(context, {{"ID", number(lease)}, {"TTL", ttl.count()}},
                         "lease " + lease_text(lease) + " keepalived with TTL(" + std::to_string(ttl.count()) + ")");
    }
    if (arguments.flag("once")) return;
    flush_output();
    std::this_thread::sleep_for(std::chrono::milliseconds(ttl) / 3);
    // Retry for as long as the lease can be alive. Each attempt has the usual timeout, so that it can fail over.
    const auto give_up = std::chrono::steady_clock::now() + std::min<std::chrono::seconds>(ttl, std::chrono::hours(24));
    auto renewed = conclave::keep_lease_alive(context.client(), lease);
    while (!renewed && may_renew_later(renewed.error()) && std::chrono::steady_clock::now() < give_up) {
      warn("cannot renew lease " + lease_text(lease) + ": " + renewed.error().message + "; retrying");
      std::this_thread::sleep_for(std::chrono::milliseconds(500));
      renewed = conclave::keep_lease_alive(context.client(), lease);
    }
    if (!renewed && renewed.error().code == conclave::Code::kNotFound) break;
    ttl = std::move(renewed).or_throw();
  }
  if (context.format() == Format::kSimple) print_line("lease " + lease_text(lease) + " expired or revoked.");
}

std::vector<Command> lease_commands() {
  return {
      {.name = "lease",
       .summary = "Manage leases",
       .subcommands = {
           {.name = "grant",
            .usage = "TTL",
            .min_arguments = 1,
            .max_arguments = 1,
            .summary = "Create a lease that expires after TTL seconds",
            .example = "conclavectl lease grant 60",
            .run = run_lease_grant},
           {.name = "keep-alive",
            .usage = "ID",
            .min_arguments = 1,
            .max_arguments = 1,
            .summary = "Renew a lease until interrupted",
            .example = "conclavectl lease keep-alive 694d77aa9e38260f",
            .options = {{.name = "once", .help = "Renew it once and exit"}},
            .run = run_lease_keep_alive},
           {.name = "list", .summary = "List all leases", .example = "conclavectl lease list", .run = run_lease_list},
           {.name = "revoke",
            .usage = "ID",
            .min_arguments = 1,
            .max_arguments = 1,
            .summary = "Delete a lease and its keys",
            .example = "conclavectl lease revoke 694d77aa9e38260f",
            .run = run_lease_revoke},
           {.name = "timetolive",
            .usage = "ID",
            .min_arguments = 1,
            .max_arguments = 1,
            .summary = "Show the remaining time of a lease",
            .example = "conclavectl lease timetolive 694d77aa9e38260f --keys",
            .options = {{.name = "keys", .help = "Also list the attached keys"}},
            .run = run_lease_time_to_live}}}};
}

const Registrar lease_registrar(lease_commands);

}  // namespace
}  // namespace ctl
