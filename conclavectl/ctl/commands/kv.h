// The parts of put, get and del that txn, watch and undelete share.
#pragma once

#include <string>
#include <vector>

#include "conclave/txn.h"
#include "ctl/cli/context.h"
#include "ctl/output/json.h"

namespace ctl {

std::vector<Command> kv_commands();

// The keys that KEY, RANGE_END, --prefix and --from-key select.
conclave::RangeOptions selected_keys(const Arguments& arguments);

// Converts the arguments of put, get or del to an operation of a transaction.
conclave::Op kv_operation(const std::string& command, const Arguments& arguments);

void print_key_value(const Context& context, const conclave::KeyValue& kv);
void print_kv_result(const Context& context, const conclave::OpResult& result);
void show_kv_result(const Context& context, const conclave::OpResult& result);  // in the selected format
Json kv_result_json(const conclave::OpResult& result, const conclave::ResponseHeader& header);

}  // namespace ctl
