// Quoting in the line-based input of txn and watch -i. It follows etcdctl, which uses Go's string syntax.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace ctl {

// Removes one word from the start of `text`: "with \x65scapes", 'literal', or bare up to one of `delimiters`.
// Throws Failure (kInvalidInput).
std::string take_word(std::string_view& text, std::string_view delimiters = " \t");
std::vector<std::string> split_words(std::string_view line);

std::string quote(std::string_view bytes);  // in double quotes; take_word() reverses it

}  // namespace ctl
