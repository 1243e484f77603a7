// Rows of text for -w table and -w simple. Control characters in cells are escaped.
#pragma once

#include <string>
#include <vector>

namespace ctl {

struct Table {
  std::vector<std::string> header = {};
  std::vector<std::vector<std::string>> rows = {};  // each as long as the header
  bool align_left = false;                          // etcdctl's tables are right-aligned
};

void print_table(const Table& table);  // with borders and a header in upper case
void print_rows(const Table& table);   // one line per row, cells separated by ", "

}  // namespace ctl
