// alarm, defrag and move-leader.
#include "conclave/cluster_admin.h"
#include "ctl/cli/endpoints.h"
#include "ctl/commands/fields.h"
#include "ctl/commands/response.h"
#include "ctl/output/failure.h"
#include "ctl/output/progress.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

constexpr std::chrono::minutes kDefragmentTimeout{30};

void print_alarms(const Context& context, const std::vector<conclave::Alarm>& alarms) {
  if (context.fields()) {
    FieldPrinter(context).header();
    for (const conclave::Alarm& alarm : alarms)
      FieldPrinter(context).id("MemberID", alarm.member_id).plain("AlarmType", to_string(alarm.type)).end_record();
    return;
  }
  Json list = Json::array();
  for (const conclave::Alarm& alarm : alarms) {
    list.push_back(without_empty({{"memberID", alarm.member_id}, {"alarm", static_cast<int>(alarm.type)}}));
    if (!context.json())
      print_line("memberID:" + std::to_string(alarm.member_id) + " alarm:" + std::string(to_string(alarm.type)));
  }
  if (context.json()) print_response({{"alarms", list}});
}

void run_alarm_list(Context& context, const Arguments&) {
  print_alarms(context, conclave::ClusterAdmin(context.client()).alarms().or_throw());
}

void run_alarm_disarm(Context& context, const Arguments&) {
  const conclave::ClusterAdmin admin(context.client());
  const std::vector<conclave::Alarm> active = admin.alarms().or_throw();
  std::vector<conclave::Alarm> disarmed;
  for (const conclave::Alarm& alarm : active) {
    if (admin.disarm(alarm).or_throw()) disarmed.push_back(alarm);
  }
  print_alarms(context, disarmed);
}

conclave::Status defragment_endpoint(const conclave::ClientOptions& options, const std::string& endpoint,
                                     const conclave::CallOptions& call) {
  const auto member = conclave::Maintenance::open(options, endpoint);
  if (!member) return conclave::fail(member.error());
  // An unreachable member fails here, within the short timeout.
  if (const auto status = member->status(); !status) return conclave::fail(status.error());
  return member->defragment(call);
}

// One member at a time, so that the others keep serving.
void run_defrag(Context& context, const Arguments& arguments) {
  const std::vector<std::string> endpoints = selected_endpoints(context, arguments);
  conclave::CallOptions call;
  if (!arguments.given("command-timeout")) call.timeout = kDefragmentTimeout;
  Progress progress("Defragmenting", "members");
  bool failed = false;
  for (std::size_t i = 0; i < endpoints.size(); ++i) {
    const auto started = std::chrono::steady_clock::now();
    auto pending = std::async(std::launch::async, defragment_endpoint, context.options(), endpoints[i], call);
    while (pending.wait_for(std::chrono::milliseconds(100)) != std::future_status::ready)
      progress.update(i, endpoints.size());
    progress.clear();
    const std::string outcome = " etcd member[" + escape(endpoints[i]) + "]. took " +
                                human_duration(std::chrono::steady_clock::now() - started);
    if (const conclave::Status done = pending.get()) {
      print_line("Finished defragmenting" + outcome);
      flush_output();
    } else {
      print_diagnostic("Failed to defragment" + outcome + ". (" + done.error().message + ")");
      failed = true;
    }
  }
  if (failed) throw Failure(Exit::kError);
}

// Returns the leader's endpoint and ID.
std::optional<std::pair<std::string, std::uint64_t>> find_leader(Context& context,
                                                                 const std::vector<std::string>& endpoints) {
  const auto statuses = query_statuses(context, endpoints);
  for (std::size_t i = 0; i < endpoints.size(); ++i) {
    if (statuses[i] && statuses[i]->is_leader()) return std::pair(endpoints[i], statuses[i]->leader_id);
  }
  for (const auto& status : statuses) {
    if (!status && exit_code(status.error()) != Exit::kBadConnection) throw conclave::Exception(status.error());
  }
  return std::nullopt;
}

void run_move_leader(Context& context, const Arguments& arguments) {
  const std::uint64_t target = parse_hex_id(arguments.positional[0], "member ID");
  auto leader = find_leader(context, context.options().endpoints);
  if (!leader) leader = find_leader(context, cluster_endpoints(context));
  if (!leader) throw Failure(Exit::kBadConnection, "cannot transfer leadership: no reachable member is the leader");
  conclave::Maintenance::open(context.options(), leader->first).or_throw().move_leader(target).or_throw();
  confirm(context, "Leadership transferred from " + hex_id(leader->second) + " to " + hex_id(target));
}

std::vector<Command> maintenance_commands() {
  return {{.name = "alarm",
           .summary = "List and clear alarms",
           .subcommands = {{.name = "disarm",
                            .summary = "Clear all alarms",
                            .example = "conclavectl alarm disarm",
                            .run = run_alarm_disarm},
                           {.name = "list",
                            .summary = "List the active alarms",
                            .example = "conclavectl alarm list",
                            .run = run_alarm_list}}},
          {.name = "defrag",
           .summary = "Return each member's free database pages to the file system",
           .details = "Members are defragmented one at a time. Each may take 30 minutes, unless --command-timeout is "
                      "set.",
           .example = "conclavectl defrag --cluster",
           .options = {{.name = "cluster", .help = "Defragment all members instead of --endpoints"},
                       {.name = "data-dir", .value = "DIRECTORY", .refusal = "defragment a running member"}},
           .output = Output::kFixed,
           .run = run_defrag},
          {.name = "move-leader",
           .usage = "ID",
           .min_arguments = 1,
           .max_arguments = 1,
           .summary = "Transfer leadership to another member",
           .example = "conclavectl move-leader 8e9e05c52164694d",
           .run = run_move_leader},
          {.name = "check", .hidden = true, .refusal = "use \"conclavectl doctor\", or etcdctl for its load tests"},
          {.name = "downgrade", .hidden = true, .refusal = "use etcdctl to downgrade an etcd cluster"},
          {.name = "make-mirror", .hidden = true, .refusal = "copy keys with \"conclavectl export\" and \"import\""}};
}

const Registrar maintenance_registrar(maintenance_commands);

}  // namespace
}  // namespace ctl
