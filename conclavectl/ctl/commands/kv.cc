// put, get, del and compaction.
#include "ctl/commands/kv.h"

#include <thread>
#include <utility>

#include "ctl/cli/input.h"
#include "ctl/commands/fields.h"
#include "ctl/commands/undelete.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"
#include "ctl/transfer/batch_delete.h"

namespace ctl {
namespace {

constexpr std::chrono::seconds kRangeDeleteDelay{2};
constexpr std::int64_t kDeleteBatchKeysMax = 1'000'000;  // below the server's limit for one revision

std::pair<conclave::Revision, conclave::Revision> revision_bounds(const Arguments& arguments, const std::string& kind) {
  const std::string min = "min-" + kind + "-rev";
  const std::string max = "max-" + kind + "-rev";
  if (arguments.integer(max) > 0 && arguments.integer(min) > arguments.integer(max))
    throw Failure(Exit::kBadFeature, "--" + min + " is greater than --" + max);
  return {conclave::Revision{arguments.integer(min)}, conclave::Revision{arguments.integer(max)}};
}

conclave::RangeOptions get_request(const Arguments& arguments) {
  using conclave::SortTarget;
  static const std::map<std::string, SortTarget> targets = {{"CREATE", SortTarget::kCreate},
                                                            {"KEY", SortTarget::kKey},
                                                            {"MODIFY", SortTarget::kMod},
                                                            {"VALUE", SortTarget::kValue},
                                                            {"VERSION", SortTarget::kVersion}};
  arguments.forbid_together("keys-only", "count-only");
  conclave::RangeOptions range = selected_keys(arguments);
  range.limit = arguments.integer("limit");
  range.revision = conclave::Revision{arguments.integer("rev")};
  if (arguments.given("order"))
    range.order = arguments.text("order") == "ASCEND" ? conclave::SortOrder::kAscend : conclave::SortOrder::kDescend;
  range.sort_by = targets.at(arguments.text("sort-by"));
  range.serializable = arguments.text("consistency") == "s";
  range.keys_only = arguments.flag("keys-only");
  range.count_only = arguments.flag("count-only");
  std::tie(range.min_create_revision, range.max_create_revision) = revision_bounds(arguments, "create");
  std::tie(range.min_mod_revision, range.max_mod_revision) = revision_bounds(arguments, "mod");
  return range;
}

conclave::Op::Put put_request(const Arguments& arguments, bool may_read_input) {
  conclave::Op::Put put{
      .key = arguments.positional[0],
      .options = {.lease = static_cast<conclave::LeaseId>(parse_hex_id(arguments.text("lease"), "--lease")),
                  .prev_kv = arguments.flag("prev-kv"),
                  .ignore_value = arguments.flag("ignore-value"),
                  .ignore_lease = arguments.flag("ignore-lease")}};
  if (arguments.positional.size() > 1) {
    if (put.options.ignore_value) throw Failure(Exit::kBadArguments, "VALUE cannot be combined with --ignore-value");
    put.value = arguments.positional[1];
  } else if (!put.options.ignore_value) {
    if (may_read_input) put.value = read_standard_input();
    // Empty input usually means that the command before the pipe failed. Storing it would erase the value.
    if (put.value.empty()) throw Failure(Exit::kBadArguments, "put needs a value; to store an empty one, pass \"\"");
  }
  return put;
}

conclave::Op::Delete del_request(const Arguments& arguments) {
  const conclave::RangeOptions range = selected_keys(arguments);
  // An empty KEY is usually an unset variable. A zero byte is the smallest key.
  const bool from_first_key =
      range.range_end.empty() ? range.prefix && range.key.empty() : range.key <= std::string(1, '\0');
  if (from_first_key && !arguments.flag("yes")) {
    throw Failure(Exit::kBadArguments, std::string("this would delete all keys") +
                                           (arguments.positional.size() > 1 ? " before RANGE_END" : "") +
                                           "; check KEY, or pass --yes");
  }
  return {.key = range.key,
          .options = {.prefix = range.prefix, .range_end = range.range_end, .prev_kv = arguments.flag("prev-kv")}};
}

std::string shown_bytes(const Context& context, const std::string& bytes) {
  if (!context.hex()) return bytes;
  std::string text;
  for (const char byte : bytes) text += "\\x" + pad_left(hex_id(static_cast<unsigned char>(byte)), 2, '0');
  return text;
}

Json key_values_json(const std::vector<conclave::KeyValue>& kvs) {
  Json list = Json::array();
  for (const conclave::KeyValue& kv : kvs) list.push_back(key_value_json(kv));
  return list;
}

void run_put(Context& context, const Arguments& arguments) {
  const conclave::Op::Put put = put_request(arguments, true);
  show_kv_result(context, {context.client().put(put.key, put.value, put.options).or_throw()});
}

void run_get(Context& context, const Arguments& arguments) {
  const conclave::RangeOptions request = get_request(arguments);
  const bool values_only = arguments.flag("print-value-only");
  if (values_only && context.format() != Format::kSimple)
    throw Failure(Exit::kBadArguments, "--print-value-only needs -w simple");
  conclave::RangeResult result = context.client().range(request).or_throw();
  if (request.count_only && !context.json() && !context.fields()) {
    context.show({.header = {"count"}, .rows = {{std::to_string(result.count)}}});
  } else if (context.format() == Format::kTable) {
    Table table{.header = {"key", "value", "create revision", "mod revision", "version", "lease"}, .align_left = true};
    for (const conclave::KeyValue& kv : result.kvs) {
      table.rows.push_back({shown_bytes(context, kv.key), shown_bytes(context, kv.value),
                            std::to_string(number(kv.create_revision)), std::to_string(number(kv.mod_revision)),
                            std::to_string(kv.version),
                            number(kv.lease) == 0 ? "" : hex_id(static_cast<std::uint64_t>(kv.lease))});
    }
    print_table(table);
  } else if (values_only) {
    for (const conclave::KeyValue& kv : result.kvs) print_line(shown_bytes(context, kv.value));
  } else {
    show_kv_result(context, {std::move(result)});
  }
}

// 0 without --batch-size.
std::int64_t delete_batch_keys(const Arguments& arguments, const conclave::Op::Delete& del) {
  if (!arguments.given("batch-size")) return 0;
  const std::int64_t keys = arguments.integer("batch-size");
  if (keys < 1 || keys > kDeleteBatchKeysMax)
    throw Failure(Exit::kBadArguments, "--batch-size must be from 1 to " + std::to_string(kDeleteBatchKeysMax));
  if (!del.options.prefix && del.options.range_end.empty())
    throw Failure(Exit::kBadArguments, "--batch-size needs --prefix, --from-key or RANGE_END");
  if (del.options.prev_kv)
    throw Failure(Exit::kBadArguments,
                  "--batch-size cannot be combined with --prev-kv; run \"conclavectl export\" first");
  return keys;
}

void run_del(Context& context, const Arguments& arguments) {
  const conclave::Op::Delete del = del_request(arguments);
  const std::int64_t batch_keys = delete_batch_keys(arguments, del);
  const conclave::Client& client = context.client();
  const bool guided = (del.options.prefix || !del.options.range_end.empty()) && is_typed_on_terminal();
  if (arguments.positional.size() > 1 && !arguments.flag("range")) {
    warn("all keys from \"" + del.key + "\" up to \"" + del.options.range_end +
         "\" will be deleted in 2 seconds. Interrupt the command to cancel, or pass --range to skip this delay.");
    std::this_thread::sleep_for(kRangeDeleteDelay);
  }
  Deletion done;
  if (batch_keys > 0) {
    try {
      show_kv_result(context, {delete_in_batches(client, del, batch_keys, context.stop(), done)});
    } catch (const std::exception&) {
      // The last batch may be unconfirmed, so only the history has the exact revisions.
      if (guided && done.first != 0)
        print_diagnostic("To find the revisions to undo: " + undelete_command_line(context, arguments, ""));
      throw;
    }
  } else {
    auto deleted = client.del(del.key, del.options);
    if (!deleted && deleted.error().detail.cause == conclave::ErrorCause::kTooManyChanges) {
      throw Failure(Exit::kError, deleted.error().message +
                                      ". Nothing was deleted; pass --batch-size 10000 to delete in several revisions");
    }
    if (deleted && deleted->deleted > 0) done.first = done.last = number(deleted->revision);
    show_kv_result(context, {std::move(deleted).or_throw()});
  }
  if (guided && done.first != 0)
    print_diagnostic("To undo: " + undelete_command_line(context, arguments, done.revisions()));
}

void run_compaction(Context& context, const Arguments& arguments) {
  const std::int64_t revision = parse_number(arguments.positional[0], "REVISION");
  context.client().compact(conclave::Revision{revision}, {.physical = arguments.flag("physical")}).or_throw();
  print_line("compacted revision " + std::to_string(revision));
}

std::vector<Option> get_options() {
  return {{.name = "prefix", .help = "Get the keys that start with KEY"},
          {.name = "from-key", .help = "Get KEY and all keys after it"},
          {.name = "rev", .value = "REVISION", .help = "Read at this revision"},
          {.name = "limit", .value = "COUNT", .help = "Maximum number of keys"},
          {.name = "order", .value = "ORDER", .help = "Sort order", .choices = {"ASCEND", "DESCEND"}},
          {.name = "sort-by",
           .value = "FIELD",
           .help = "Sort field",
           .fallback = "KEY",
           .choices = {"CREATE", "KEY", "MODIFY", "VALUE", "VERSION"}},
          {.name = "consistency",
           .value = "LEVEL",
           .help = "Linearizable or serializable read",
           .fallback = "l",
           .choices = {"l", "s"}},
          {.name = "keys-only", .help = "Leave out the values"},
          {.name = "count-only", .help = "Print only the number of keys"},
          {.name = "print-value-only", .help = "Leave out the keys"},
          {.name = "min-create-rev", .value = "REVISION", .help = "Skip keys that were created earlier"},
          {.name = "max-create-rev", .value = "REVISION", .help = "Skip keys that were created later"},
          {.name = "min-mod-rev", .value = "REVISION", .help = "Skip keys whose last change is earlier"},
          {.name = "max-mod-rev", .value = "REVISION", .help = "Skip keys whose last change is later"},
          {.name = "stream", .refusal = "use \"conclavectl export\" for large ranges"}};
}

const Registrar kv_registrar(kv_commands);

}  // namespace

std::vector<Command> kv_commands() {
  return {{.name = "put",
           .usage = "KEY [VALUE]",
           .min_arguments = 1,
           .max_arguments = 2,
           .summary = "Store a key",
           .details = "Without VALUE, the value is read from standard input. Put \"--\" before a key or value that "
                      "starts with a dash.",
           .example = "conclavectl put greeting hello\nconclavectl put app/config < config.json",
           .options = {{.name = "lease", .value = "ID", .help = "Attach the key to this lease", .fallback = "0"},
                       {.name = "prev-kv", .help = "Print the previous key and value"},
                       {.name = "ignore-value", .help = "Keep the current value"},
                       {.name = "ignore-lease", .help = "Keep the current lease"}},
           .run = run_put},
          {.name = "get",
           .usage = "KEY [RANGE_END]",
           .min_arguments = 1,
           .max_arguments = 2,
           .summary = "Read a key or a range of keys",
           .example = "conclavectl get greeting\nconclavectl get app/ --prefix -w table",
           .options = get_options(),
           .output = Output::kJsonAndTable,
           .run = run_get},
          {.name = "del",
           .usage = "KEY [RANGE_END]",
           .min_arguments = 1,
           .max_arguments = 2,
           .summary = "Delete a key or a range of keys",
           .details = "A range is deleted atomically, in one revision, unless --batch-size is given. One revision can "
                      "change 1048575 keys at most. A range with an empty KEY needs --yes. Typed on a terminal, the "
                      "command prints how to undo the delete of a range.",
           .example = "conclavectl del app/ --prefix\nconclavectl del events/ --prefix --batch-size 10000",
           .options = {{.name = "prefix", .help = "Delete the keys that start with KEY"},
                       {.name = "from-key", .help = "Delete KEY and all keys after it"},
                       {.name = "prev-kv", .help = "Print the deleted keys and values"},
                       {.name = "batch-size", .value = "COUNT", .help = "Delete COUNT keys per revision; not atomic"},
                       {.name = "range", .help = "Delete up to RANGE_END without the warning and its 2 s delay"},
                       {.name = "yes", .help = "Allow an empty KEY, which selects all keys"}},
           .run = run_del},
          {.name = "compaction",
           .aliases = {"compact"},
           .usage = "REVISION",
           .min_arguments = 1,
           .max_arguments = 1,
           .summary = "Discard the history before a revision",
           .example = "conclavectl compaction 1200",
           .options = {{.name = "physical", .help = "Wait until the history is removed from the database"}},
           .output = Output::kFixed,
           .run = run_compaction}};
}

conclave::RangeOptions selected_keys(const Arguments& arguments) {
  arguments.forbid_together("prefix", "from-key");
  conclave::RangeOptions range{.key = arguments.positional[0], .prefix = arguments.flag("prefix")};
  if (arguments.positional.size() > 1) {
    if (range.prefix || arguments.flag("from-key"))
      throw Failure(Exit::kBadArguments, "RANGE_END cannot be combined with --prefix or --from-key");
    range.range_end = arguments.positional[1];
  } else if (arguments.flag("from-key")) {
    range.prefix = range.key.empty();
    if (!range.prefix) range.range_end.assign(1, '\0');
  }
  return range;
}

conclave::Op kv_operation(const std::string& command, const Arguments& arguments) {
  if (command == "put") return {put_request(arguments, false)};
  if (command == "get" && arguments.flag("print-value-only"))
    throw Failure(Exit::kInvalidInput, "--print-value-only is not supported in a transaction");
  if (command == "get") return {get_request(arguments)};
  if (command == "del" && arguments.given("batch-size"))
    throw Failure(Exit::kInvalidInput, "--batch-size is not supported in a transaction");
  if (command == "del") return {del_request(arguments)};
  throw Failure(Exit::kInvalidInput, "a transaction can contain only put, get and del");
}

void print_key_value(const Context& context, const conclave::KeyValue& kv) {
  print_line(shown_bytes(context, kv.key));
  print_line(shown_bytes(context, kv.value));
}

void print_kv_result(const Context& context, const conclave::OpResult& result) {
  if (const auto* range = result.range()) {
    for (const conclave::KeyValue& kv : range->kvs) print_key_value(context, kv);
  } else if (const auto* put = result.put()) {
    print_line("OK");
    if (put->previous) print_key_value(context, *put->previous);
  } else if (const auto* del = result.del()) {
    print_line(std::to_string(del->deleted));
    for (const conclave::KeyValue& kv : del->previous) print_key_value(context, kv);
  }
}

void show_kv_result(const Context& context, const conclave::OpResult& result) {
  if (context.json()) return print_json(kv_result_json(result, Context::header()));
  if (!context.fields()) return print_kv_result(context, result);
  FieldPrinter(context).header().result(result);
}

Json kv_result_json(const conclave::OpResult& result, const conclave::ResponseHeader& header) {
  Json json = {{"header", header_json(header)}};
  if (const auto* range = result.range()) {
    json["kvs"] = key_values_json(range->kvs);
    json["more"] = range->more;
    json["count"] = range->count;
  } else if (const auto* put = result.put()) {
    if (put->previous) json["prev_kv"] = key_value_json(*put->previous);
  } else if (const auto* del = result.del()) {
    json["deleted"] = del->deleted;
    json["prev_kvs"] = key_values_json(del->previous);
  }
  return without_empty(json);
}

}  // namespace ctl
