#include "ctl/commands/response.h"

#include "ctl/commands/fields.h"
#include "ctl/output/text.h"

namespace ctl {

void print_response(const Json& fields) {
  Json json = Json::object();
  if (const auto header = Context::header(); header != conclave::ResponseHeader{}) json["header"] = header_json(header);
  json.update(without_empty(fields));
  print_json(json);
}

void confirm(const Context& context, std::string_view message) {
  if (context.json()) return print_response(Json::object());
  if (!context.fields()) return print_line(escape(message));
  FieldPrinter(context).header();
}

}  // namespace ctl
