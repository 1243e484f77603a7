// txn: reads a transaction from standard input, in etcdctl's syntax.
#include <unistd.h>

#include <array>
#include <map>

#include "ctl/cli/input.h"
#include "ctl/cli/parser.h"
#include "ctl/cli/words.h"
#include "ctl/commands/fields.h"
#include "ctl/commands/kv.h"
#include "ctl/commands/response.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

constexpr std::array kTxnSections = {
    "compares:", "success requests (get, put, del):", "failure requests (get, put, del):"};
constexpr std::size_t kTxnLinesMax = 100'000;

// TARGET("KEY") OPERATOR "OPERAND"
conclave::Compare parse_compare(std::string_view line) {
  using conclave::CompareResult;
  using conclave::CompareTarget;
  static const std::map<std::string, CompareTarget> targets = {
      {"c", CompareTarget::kCreate},    {"create", CompareTarget::kCreate},   {"m", CompareTarget::kMod},
      {"mod", CompareTarget::kMod},     {"val", CompareTarget::kValue},       {"value", CompareTarget::kValue},
      {"ver", CompareTarget::kVersion}, {"version", CompareTarget::kVersion}, {"lease", CompareTarget::kLease}};
  const auto consume = [&line](std::string_view token) {
    line = trim(line);
    if (!line.starts_with(token)) return false;
    line.remove_prefix(token.size());
    return true;
  };
  const auto malformed = [] {
    return Failure(Exit::kInvalidInput,
                   "expected a comparison such as mod(\"key\") > \"0\", or an empty line before the requests");
  };
  const auto target = targets.find(lower_case(take_word(line, " \t(")));
  if (target == targets.end() || !consume("(")) throw malformed();
  conclave::Compare compare{.target = target->second, .key = take_word(line, " \t)")};
  if (!consume(")")) throw malformed();
  if (consume("!=")) {
    compare.result = CompareResult::kNotEqual;
  } else if (consume("<")) {
    compare.result = CompareResult::kLess;
  } else if (consume(">")) {
    compare.result = CompareResult::kGreater;
  } else if (!consume("==") && !consume("=")) {
    throw malformed();
  }
  if (line.starts_with('=')) throw Failure(Exit::kInvalidInput, "the operators are =, !=, < and >");
  const std::vector<std::string> operand = split_words(line);
  if (operand.size() != 1) throw malformed();
  if (compare.target == CompareTarget::kValue) {
    compare.operand = operand[0];
  } else if (compare.target == CompareTarget::kLease) {
    compare.operand = static_cast<std::int64_t>(parse_hex_id(operand[0], "lease"));
  } else {
    compare.operand = parse_number(operand[0], target->first);
  }
  return compare;
}

conclave::Op parse_txn_request(std::string_view line) {
  static const Command requests{.name = "conclavectl", .subcommands = kv_commands()};
  std::vector<std::string> words = split_words(line);
  words.front() = lower_case(words.front());
  const Invocation request = parse_command_line(requests, words);
  return kv_operation(request.help ? "help" : request.path.back()->name, request.arguments);
}

void add_txn_line(conclave::Txn& txn, std::size_t section, std::string_view line) {
  if (section == 0) {
    txn.when(parse_compare(line));
  } else if (section == 1) {
    txn.then(parse_txn_request(line));
  } else if (section == 2) {
    txn.otherwise(parse_txn_request(line));
  } else {
    throw Failure(Exit::kInvalidInput, "text after the third section; each empty line ends a section");
  }
}

// Typed input ends with the third empty line, so that Ctrl-D aborts. Other input is read to its end, so that a stray
// empty line cannot drop requests unnoticed.
conclave::Txn read_txn(bool interactive) {
  const bool typed = interactive || isatty(STDIN_FILENO) == 1;
  conclave::Txn txn;
  std::size_t section = 0;
  LineReader lines(stdin, "the transaction", kRequestTextBytesMax);
  if (interactive) print_line(kTxnSections[0]);
  for (std::size_t number = 1; !typed || section < kTxnSections.size(); ++number) {
    flush_output();
    const auto line = lines.next();
    if (!line && !typed && section + 1 >= kTxnSections.size()) break;
    if (!line) {
      throw Failure(Exit::kInvalidInput,
                    "the transaction is incomplete: the comparisons and each list of requests end with an empty line");
    }
    if (number > kTxnLinesMax)
      throw Failure(Exit::kInvalidInput,
                    "the transaction exceeds the limit of " + std::to_string(kTxnLinesMax) + " lines");
    if (trim(*line).empty()) {
      if (++section < kTxnSections.size() && interactive) print_line(kTxnSections.at(section));
      continue;
    }
    try {
      add_txn_line(txn, section, trim(*line));
    } catch (const Failure& failure) {
      throw Failure(Exit::kInvalidInput, "line " + std::to_string(number) + ": " + failure.what());
    }
  }
  return txn;
}

conclave::ResponseHeader operation_header(const conclave::OpResult& result) {
  return {.revision = std::visit([](const auto& one) { return one.revision; }, result.value)};
}

Json txn_response_json(const conclave::OpResult& result) {
  const char* name = "response_delete_range";
  if (result.range() != nullptr) name = "response_range";
  if (result.put() != nullptr) name = "response_put";
  return {{"Response", {{name, kv_result_json(result, operation_header(result))}}}};
}

void run_txn(Context& context, const Arguments& arguments) {
  const conclave::Client& client = context.client();
  const conclave::TxnResult result = client.commit(read_txn(arguments.flag("interactive"))).or_throw();
  if (context.json()) {
    Json responses = Json::array();
    for (const conclave::OpResult& one : result.results) responses.push_back(txn_response_json(one));
    return print_response({{"succeeded", result.succeeded}, {"responses", responses}});
  }
  if (context.fields()) {
    FieldPrinter(context).header().flag("Succeeded", result.succeeded);
    for (const conclave::OpResult& one : result.results)
      FieldPrinter(context).header(operation_header(one)).result(one);
    return;
  }
  print_line(result.succeeded ? "SUCCESS" : "FAILURE");
  for (const conclave::OpResult& one : result.results) {
    print_line("");
    print_kv_result(context, one);
  }
}

std::vector<Command> txn_commands() {
  return {{.name = "txn",
           .summary = "Apply requests from standard input as one transaction",
           .details = "The input has three sections, each ended by an empty line: comparisons, the requests to apply "
                      "if all of them hold, and the requests to apply otherwise.\n"
                      "A comparison is create, mod, version, value or lease, a key in parentheses, one of =, !=, < and "
                      ">, and an operand. A request is a put, get or del command. The exit code is 0 for both "
                      "branches.",
           .example = "conclavectl txn <<'EOF'\nvalue(\"mode\") = \"blue\"\n\nput mode green\n\nget mode\nEOF",
           .options = {{.name = "interactive", .letter = 'i', .help = "Print a prompt before each section"}},
           .run = run_txn}};
}

const Registrar txn_registrar(txn_commands);

}  // namespace
}  // namespace ctl
