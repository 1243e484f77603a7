#include "ctl/sync/file_links.h"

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

}  // namespace ctl
