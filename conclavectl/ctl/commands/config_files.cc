#include "ctl/commands/config_files.h"

#include <fnmatch.h>

#include <algorithm>
#include <filesystem>
#include <set>

#include "ctl/cli/input.h"
#include "ctl/commands/config_output.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

constexpr std::size_t kTreeEntriesMax = 10'000;

// The data of version control, `config sync`, Kubernetes volumes, editors and file managers.
bool is_tool_file(const std::string& name) {
  constexpr const char* kPatterns[] = {".git", ".hg", ".svn", ".conclave", "..*", ".*.sw[o-p]",
                                       "*~",   ".#*", "#*#",  ".DS_Store", "._*", "Thumbs.db"};
  return std::ranges::any_of(kPatterns, [&](const char* pattern) { return fnmatch(pattern, name.c_str(), 0) == 0; });
}

// Follows symbolic links within the tree, such as those of a Kubernetes volume.
class ConfigTreeReader {
 public:
  using Path = std::filesystem::path;

  explicit ConfigTreeReader(const Path& root) : root_(root), real_root_(canonical(root) / "") {}

  std::vector<ConfigFile> read(const std::string& name_prefix) {
    add_directory(root_, name_prefix);
    if (!skipped_.empty()) print_diagnostic("Skipped: " + join(skipped_, ", "));
    if (files_.empty()) throw Failure(Exit::kInvalidInput, root_.string() + " contains no files");
    return std::move(files_);
  }

 private:
  void add_directory(const Path& directory, const std::string& name_prefix) {
    const auto [entered, is_new] = ancestors_.insert(canonical(directory));
    if (!is_new) throw Failure(Exit::kInvalidInput, directory.string() + " leads to a directory that contains it");
    std::set<Path> entries;
    for (const auto& entry : std::filesystem::directory_iterator(directory)) {
      if (++entry_count_ > kTreeEntriesMax) throw too_many(kTreeEntriesMax, "entries");
      entries.insert(entry.path());
    }
    for (const Path& path : entries) add(path, name_prefix + path.filename().string());
    ancestors_.erase(entered);
  }

  void add(const Path& path, const std::string& name) {
    if (is_tool_file(path.filename()) || is_other(path)) return skipped_.push_back(path);
    if (const Path target = canonical(path); !(target / "").string().starts_with(real_root_)) {
      throw Failure(Exit::kInvalidInput, path.string() + " links to " + target.string() +
                                             ", outside the directory; remove the link, or replace it with a copy");
    }
    if (is_directory(path)) return add_directory(path, name + "/");
    if (files_.size() == conclave::kReleaseKeysMax) throw too_many(files_.size(), "files, the limit of a release");
    files_.push_back({.name = name, .path = path, .bytes = read_file(path, conclave::kReleaseBytesMax)});
  }

  Failure too_many(std::size_t limit, const std::string& what) const {
    return Failure(Exit::kInvalidInput, root_.string() + " has more than " + std::to_string(limit) + " " + what);
  }

  const Path root_;
  const std::string real_root_;
  std::set<Path> ancestors_;
  std::size_t entry_count_ = 0;
  std::vector<ConfigFile> files_;
  std::vector<std::string> skipped_;
};

// Splits NAME=PATH, unless a file has that whole name.
ConfigArgument split_config_argument(const std::string& text) {
  const std::size_t equals = text.find('=');
  if (std::error_code ignored; equals == std::string::npos || std::filesystem::exists(text, ignored))
    return {.path = text};
  const std::filesystem::path name = std::filesystem::path(text.substr(0, equals)).lexically_normal();
  if (name.empty() || name == "." || name.is_absolute() || *name.begin() == ".." || equals + 1 == text.size())
    throw Failure(Exit::kBadArguments, "\"" + text + "\" is neither a file nor NAME=FILE with a relative NAME");
  return {.path = text.substr(equals + 1), .name = name};
}

// The key among `untouched` that the file was more likely meant for, or empty.
std::string intended_key(const ConfigFile& file, bool is_new, bool in_tree, const std::set<std::string>& untouched) {
  const std::string path = lower_case(std::filesystem::absolute(file.path).lexically_normal().string());
  std::string by_path;
  std::string by_name;
  for (const std::string& key : untouched) {
    const std::string lower = "/" + lower_case(key);
    if (path.ends_with(lower) && key.size() > by_path.size()) by_path = key;
    if (lower.ends_with("/" + lower_case(file.name))) by_name = key;
  }
  if (!is_new) return by_path.size() > file.name.size() ? by_path : "";
  return by_path.empty() && !in_tree ? by_name : by_path;
}

}  // namespace

ConfigArgument read_config_argument(const std::string& text) {
  if (text.contains("AGE-SECRET-KEY-"))
    throw Failure(Exit::kBadArguments, "expected the name of a file, not a private key");
  ConfigArgument argument = split_config_argument(text);
  std::string& name = argument.name;
  std::error_code ignored;
  argument.is_directory = std::filesystem::is_directory(argument.path, ignored);
  if (!argument.is_directory) {
    const bool is_whole = !name.empty() && !name.ends_with('/');
    argument.files.push_back({.name = is_whole ? name : name + std::filesystem::path(argument.path).filename().string(),
                              .path = argument.path,
                              .bytes = read_file(argument.path, conclave::kReleaseBytesMax)});
    if (!is_whole && (argument.path == "/dev/stdin" || std::filesystem::is_fifo(argument.path, ignored)))
      warn(argument.path + " becomes the key \"" + argument.files[0].name + "\"; NAME=FILE gives it another one");
    return argument;
  }
  if (!name.empty() && !name.ends_with('/')) name += '/';
  try {
    argument.files = ConfigTreeReader(argument.path).read(name);
  } catch (const std::filesystem::filesystem_error& error) {
    throw Failure(Exit::kIo, "cannot read " + error.path1().string() + ": " + error.code().message());
  }
  return argument;
}

std::set<std::string> named_keys(const conclave::ConfigEdit& edit) {
  std::set<std::string> keys = edit.remove;
  for (const auto& [name, value] : edit.set) keys.insert(conclave::stored_name(edit, name));
  return keys;
}

void check_missed_keys(const ConfigArgument& argument, const conclave::ConfigEdit& edit,
                       const conclave::ReleaseStatus& before) {
  if (edit.replace) return;
  const std::set<std::string> named = named_keys(edit);
  const bool encrypting = !edit.encrypt_to.empty();
  const bool has_secrets = encrypting || std::ranges::any_of(argument.files, [](const ConfigFile& file) {
                             return conclave::is_encrypted(file.name, file.bytes);
                           });
  // Secrets and plain keys are often published by separate commands.
  std::set<std::string> untouched;
  for (const auto& [key, value] : before.values) {
    if (!named.contains(key) && (conclave::is_encrypted(key, value) ? has_secrets : !encrypting)) untouched.insert(key);
  }
  for (const ConfigFile& file : argument.files) {
    const ConfigFile stored{.name = conclave::stored_name(edit, file.name),
                            .path = conclave::stored_name(edit, file.path)};
    const bool is_new = !before.values.contains(stored.name);
    const std::string key = argument.name.empty() ? intended_key(stored, is_new, argument.is_directory, untouched) : "";
    if (key.empty()) continue;
    const std::string name(encrypting ? conclave::name_without_age(key).value_or(key) : key);
    throw Failure(Exit::kBadArguments,
                  file.path + " would become the key \"" + stored.name + "\", and \"" + key +
                      "\" would keep its value; choose the key with NAME=FILE: " + shell_word(name + "=" + file.path) +
                      " or " + shell_word(file.name + "=" + file.path));
  }
  std::erase_if(untouched, [&](const std::string& key) { return !key.starts_with(argument.name); });
  if (argument.is_directory && !untouched.empty()) {
    warn("these keys are not in " + argument.path +
         " and stay live without --remove or --replace: " + join({untouched.begin(), untouched.end()}, ", "));
  }
}

}  // namespace ctl
