#include "ctl/sync/file_links.h"

#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "ctl/output/failure.h"
#include "ctl/output/text.h"
#include "ctl/sync/file_names.h"

namespace ctl {
namespace {

std::string link_target_for(const std::string& name) {
  std::string target;
  for (auto depth = std::ranges::count(name, '/'); depth > 0; --depth) target += "../";
  return target.append(kSyncStateDirectory) + "/" + kCurrentGeneration + "/" + name;
}

// Throws unless the entry is a link of sync, or a directory tree that holds nothing else.
void require_own_entry(const Directory& parent, const std::string& component, const std::string& name) {
  if (parent.entry(component) == Directory::Entry::kDirectory) {
    const Directory inner = parent.open(component);
    for (const std::string& child : inner.names())
      require_own_entry(inner, child, std::string(name).append("/").append(child));
  } else if (parent.link_target(component) != link_target_for(name)) {
    throw Failure(Exit::kIo,
                  parent.path(component) + " is in the way and was not created by config sync; move it away");
  }
}

// `below` is the directory's name with a final slash, or empty for the root.
bool holds_only_links(const Directory& directory, const std::string& below, bool or_nothing) {
  const std::vector<std::string> children = directory.names();
  if (!directory.is_owned() || (children.empty() && !or_nothing)) return false;
  return std::ranges::all_of(children, [&](const std::string& child) {
    const std::string name = below + child;
    if (name == kSyncStateDirectory) return true;
    if (directory.entry(child) != Directory::Entry::kDirectory)
      return directory.link_target(child) == link_target_for(name);
    return holds_only_links(directory.open(child), name + "/", or_nothing);
  });
}

}  // namespace

FileLinks::Step FileLinks::walk(const std::string& name, bool create) const {
  Directory parent = root_.open(".");
  for (std::size_t begin = 0;;) {
    const std::size_t end = name.find('/', begin);
    std::string component = name.substr(begin, end - begin);
    if (end == std::string::npos || (!create && parent.entry(component) != Directory::Entry::kDirectory))
      return {std::move(parent), std::move(component), name.substr(0, end)};
    parent = create ? parent.make(component, directory_mode_) : parent.open(component);
    begin = end + 1;
  }
}

FileLinks::Place FileLinks::examine(const std::string& name) const {
  const Step step = walk(name, false);
  const Directory::Entry entry = step.parent.entry(step.component);
  if (entry == Directory::Entry::kMissing) return Place::kFree;
  require_own_entry(step.parent, step.component, step.name);
  return step.name == name && entry == Directory::Entry::kLink ? Place::kLinked : Place::kBlocked;
}

void FileLinks::link(const std::string& name) const {
  if (examine(name) == Place::kBlocked) {
    const Step obstacle = walk(name, false);
    if (obstacle.name == name)
      print_diagnostic("conclavectl: replacing the directory " + obstacle.parent.path(obstacle.component) +
                       " with a file");
    obstacle.parent.remove(obstacle.component);
  }
  const Step step = walk(name, true);
  step.parent.replace_link(step.component, link_target_for(name), state_);
}

void FileLinks::unlink(const std::string& name) const {
  const Step step = walk(name, false);
  if (step.name != name || step.parent.link_target(step.component) != link_target_for(name)) return;
  step.parent.remove(step.component);
  step.parent.sync();
}

void FileLinks::update_mode(const std::string& name) const {
  try {
    const Step step = walk(name.empty() ? "." : name, false);
    if (step.parent.entry(step.component) != Directory::Entry::kDirectory) return;
    const mode_t mode = step.parent.mode(step.component);
    if (mode == directory_mode_ || (mode & (S_IWGRP | S_IWOTH)) != 0) return;  // sync never grants the latter
    // An empty directory has nothing to expose, but another program may need to reach it.
    const bool opens = (mode & ~directory_mode_) == 0;
    const Directory directory = step.parent.open(step.component);
    if (holds_only_links(directory, name.empty() ? "" : name + "/", opens)) directory.set_mode(directory_mode_);
  } catch (const Failure& failure) {
    warn(std::string("cannot apply --mode to a directory: ") + failure.what());
  }
}

}  // namespace ctl
