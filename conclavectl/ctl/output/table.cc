#include "ctl/output/table.h"

#include <algorithm>

#include "ctl/output/text.h"

namespace ctl {
namespace {

void print_table_rule(const std::vector<std::size_t>& widths, const char* left, const char* middle, const char* right) {
  std::vector<std::string> segments;
  for (const std::size_t width : widths) {
    std::string& segment = segments.emplace_back();
    for (std::size_t i = 0; i < width + 2; ++i) segment += "─";
  }
  print_line(left + join(segments, middle) + right);
}

void print_table_cells(const std::vector<std::string>& cells) { print_line("│ " + join(cells, " │ ") + " │"); }

}  // namespace

void print_table(const Table& table) {
  std::vector<std::size_t> widths;
  widths.reserve(table.header.size());
  for (const std::string& title : table.header) widths.push_back(display_width(title));
  auto rows = table.rows;
  for (auto& row : rows) {
    for (std::size_t i = 0; i < widths.size(); ++i) {
      row.at(i) = escape(row.at(i));
      widths[i] = std::max(widths[i], display_width(row[i]));
    }
  }
  auto titles = table.header;
  for (std::size_t i = 0; i < widths.size(); ++i) {
    const std::size_t centered = (widths[i] + display_width(titles[i])) / 2;
    titles[i] = pad_right(pad_left(upper_case(titles[i]), centered), widths[i]);
  }
  print_table_rule(widths, "┌", "┬", "┐");
  print_table_cells(titles);
  if (!rows.empty()) print_table_rule(widths, "├", "┼", "┤");
  for (auto& row : rows) {
    for (std::size_t i = 0; i < widths.size(); ++i)
      row[i] = table.align_left ? pad_right(row[i], widths[i]) : pad_left(row[i], widths[i]);
    print_table_cells(row);
  }
  print_table_rule(widths, "└", "┴", "┘");
}

void print_rows(const Table& table) {
  for (const auto& row : table.rows) print_line(escape(join(row, ", ")));
}

}  // namespace ctl
