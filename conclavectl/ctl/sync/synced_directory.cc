#include "ctl/sync/synced_directory.h"

#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstdint>
#include <filesystem>
#include <set>
#include <sstream>
#include <string_view>
#include <system_error>
#include <utility>

#include "ctl/output/failure.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

constexpr std::string_view kGenerationStem = "files-";
constexpr const char* kAcceptedGeneration = "accepted";
constexpr const char* kPendingMarker = "pending";
constexpr const char* kDecryptedMarker = "decrypted";
constexpr const char* kPrefixRecord = "prefix";
constexpr const char* kInheritsRecord = "inherits";

// Whoever may read the files may enter their directories.
mode_t directory_mode_for(mode_t file_mode) {
  const mode_t readers = file_mode & (S_IRGRP | S_IROTH);
  return S_IRWXU | readers | readers >> 2;
}

Directory create_sync_root(const std::string& path, mode_t mode) {
  std::error_code error;
  const bool created = std::filesystem::create_directories(path, error);
  if (error) throw Failure(Exit::kIo, "cannot create the directory " + path + ": " + error.message());
  Directory root(path);
  if (created) root.set_mode(mode);
  return root;
}

void collect_files(const Directory& directory, const std::string& below, SyncFiles& files) {
  for (const std::string& name : directory.names()) {
    const Directory::Entry entry = directory.entry(name);
    if (entry == Directory::Entry::kDirectory) collect_files(directory.open(name), below + name + "/", files);
    if (entry == Directory::Entry::kFile) files[below + name] = directory.read(name);
  }
}

}  // namespace

mode_t existing_file_mode(const std::string& path) {
  namespace fs = std::filesystem;
  const fs::path state = fs::path(path) / kSyncStateDirectory;
  std::error_code error;
  fs::recursive_directory_iterator entry(state / kCurrentGeneration, error);
  if (error) return S_IRUSR | S_IWUSR;
  while (entry != end(entry) && !entry->is_regular_file(error)) entry.increment(error);
  const mode_t files = entry == end(entry) ? 0644 : static_cast<mode_t>(entry->status().permissions());
  // A start with a narrower --mode changes the directory before it writes any file.
  const mode_t readers = static_cast<mode_t>(fs::status(state).permissions()) & (S_IRGRP | S_IROTH);
  return (files & (S_IRWXU | readers | readers >> 1 | readers >> 2)) | S_IRUSR;
}

SyncedDirectory::SyncedDirectory(std::string path, std::string prefix, std::vector<std::string> inherits,
                                 mode_t file_mode)
    : path_(std::move(path)),
      prefix_(std::move(prefix)),
      inherits_(std::move(inherits)),
      file_mode_(file_mode),
      directory_mode_(directory_mode_for(file_mode)),
      root_(create_sync_root(path_, directory_mode_)),
      state_(root_.make(std::string(kSyncStateDirectory), directory_mode_)),
      links_(root_, state_, directory_mode_) {
  if (!state_.is_owned())
    throw Failure(Exit::kIo, root_.path(std::string(kSyncStateDirectory)) + " belongs to another user");
  if (::flock(state_.descriptor(), LOCK_EX | LOCK_NB) != 0) {
    if (errno == EWOULDBLOCK) throw Failure(Exit::kIo, path_ + " is in use by another config sync");
    throw io_failure("cannot lock " + path_);
  }
  check_owner();
  adopt_mode();
  shown_before_ = state_.link_target(kCurrentGeneration);
  if (is_pending()) roll_back();
}

// The state directory has the mode of the previous start, and the prefix record that of the first one.
void SyncedDirectory::adopt_mode() {
  const mode_t previous = state_.mode(".");
  if ((directory_mode_ & ~previous) != 0 && read_record(kPrefixRecord))
    warn("the files in " + path_ + " become readable by more users than before; check --mode");
  mode_changed_ = previous != directory_mode_ ||
                  (read_record(kPrefixRecord) && directory_mode_for(state_.mode(kPrefixRecord)) != directory_mode_);
  if (root_.mode(".") == previous) links_.update_mode("");  // any other mode was chosen by the operator
  update_subdirectory_modes(visible_files());
  state_.set_mode(directory_mode_);
}

void SyncedDirectory::update_subdirectory_modes(const SyncFiles& files) const {
  if (!mode_changed_) return;
  std::set<std::string> directories;
  for (const auto& file : files) {
    for (auto path = std::filesystem::path(file.first).parent_path(); !path.empty(); path = path.parent_path())
      directories.insert(path);
  }
  for (const std::string& name : directories) links_.update_mode(name);
}

std::optional<std::string> SyncedDirectory::read_record(const std::string& name) const {
  if (state_.entry(name) == Directory::Entry::kMissing) return std::nullopt;
  return state_.read(name);
}

void SyncedDirectory::write_record(const std::string& name, const std::string& content) const {
  if (read_record(name) == content) return;
  const std::string scratch = name + ".new";
  state_.remove(scratch);
  state_.create_file(scratch, content, file_mode_);
  if (::renameat(state_.descriptor(), scratch.c_str(), state_.descriptor(), name.c_str()) != 0)
    throw io_failure("cannot write " + state_.path(name));
}

// A mistyped prefix may name another program's keys, which would replace all files. A mistyped layer is empty.
void SyncedDirectory::check_owner() const {
  const auto has_files = [this] { return !accepted_files().empty() || !visible_files().empty(); };
  if (const std::string owner = read_record(kPrefixRecord).value_or(prefix_); owner != prefix_ && has_files()) {
    throw Failure(Exit::kIo, "the directory holds the files of the prefix \"" + escape(owner) + "\", not \"" +
                                 escape(prefix_) + "\"; correct the prefix or, to replace the files, remove " +
                                 state_.path(kPrefixRecord));
  }
  std::istringstream layers(read_record(kInheritsRecord).value_or(""));
  for (std::string layer; std::getline(layers, layer);) {
    if (std::ranges::count(inherits_, layer, escape) != 0 || !has_files()) continue;
    throw Failure(Exit::kIo, "the directory holds the files of the layer \"" + layer +
                                 "\"; pass it to --inherits or, to give it up, remove " + state_.path(kInheritsRecord));
  }
}

void SyncedDirectory::claim() const {
  write_record(kPrefixRecord, prefix_);
  std::string layers;
  for (const std::string& layer : inherits_) layers += escape(layer) + '\n';
  layers.empty() ? state_.remove(kInheritsRecord) : write_record(kInheritsRecord, layers);
}

std::vector<std::string> SyncedDirectory::generations() const {
  std::vector<std::string> names = state_.names();
  std::erase_if(names, [](const std::string& name) { return !name.starts_with(kGenerationStem); });
  return names;
}

SyncFiles SyncedDirectory::read_generation(const std::optional<std::string>& generation) const {
  SyncFiles files;
  if (generation && std::ranges::count(generations(), *generation) > 0)
    collect_files(state_.open(*generation), "", files);
  return files;
}

std::string SyncedDirectory::write_generation(const SyncFiles& files) const {
  std::uint64_t last = 0;
  for (const std::string& name : generations()) {
    std::uint64_t number = 0;
    std::from_chars(name.data() + kGenerationStem.size(), name.data() + name.size(), number);
    last = std::max(last, number);
  }
  std::string generation = std::string(kGenerationStem) + std::to_string(last + 1);
  const Directory top = state_.make(generation, directory_mode_);
  for (const auto& [name, content] : files) {
    const std::filesystem::path path(name);
    Directory parent = top.open(".");
    for (const auto& component : path.parent_path()) parent = parent.make(component, directory_mode_);
    parent.create_file(path.filename(), content, file_mode_);
    parent.sync();
  }
  return generation;
}

// Repeating this completes an interrupted switch, because every link has its file in one of the generations.
void SyncedDirectory::switch_to(const std::optional<std::string>& generation) const {
  const SyncFiles before = read_generation(state_.link_target(kCurrentGeneration));
  const SyncFiles files = read_generation(generation);
  // New links come first, so that no visible file refers to a missing one.
  for (const auto& file : files) {
    if (links_.examine(file.first) == FileLinks::Place::kFree) links_.link(file.first);
  }
  if (generation) {
    state_.replace_link(kCurrentGeneration, *generation, state_);
  } else {
    state_.remove(kCurrentGeneration);
  }
  for (const std::string& other : generations()) {
    for (const auto& file : read_generation(other)) {
      if (!files.contains(file.first)) links_.unlink(file.first);
    }
  }
  for (const auto& [name, content] : files) {
    const auto old = before.find(name);
    if (old == before.end() || old->second != content || links_.examine(name) != FileLinks::Place::kLinked)
      links_.link(name);
  }
  update_subdirectory_modes(files);
}

void SyncedDirectory::keep_generations(std::initializer_list<std::optional<std::string>> kept) const {
  for (const std::string& generation : generations()) {
    if (std::find(kept.begin(), kept.end(), generation) == kept.end()) state_.remove(generation);
  }
}

bool SyncedDirectory::is_at_its_path() const {
  return root_.is_at(path_) && state_.is_at(root_.path(std::string(kSyncStateDirectory)));
}

bool SyncedDirectory::is_pending() const { return state_.entry(kPendingMarker) != Directory::Entry::kMissing; }

SyncFiles SyncedDirectory::visible_files() const { return read_generation(state_.link_target(kCurrentGeneration)); }

SyncFiles SyncedDirectory::accepted_files() const { return read_generation(state_.link_target(kAcceptedGeneration)); }

bool SyncedDirectory::has_links(const SyncFiles& files) const try {
  return std::ranges::all_of(files,
                             [&](const auto& file) { return links_.examine(file.first) == FileLinks::Place::kLinked; });
} catch (const Failure&) {
  return false;  // shows() reports the cause
}

bool SyncedDirectory::shows(const SyncFiles& files) const {
  bool linked = true;
  for (const auto& file : files) linked = links_.examine(file.first) == FileLinks::Place::kLinked && linked;
  const auto current = state_.link_target(kCurrentGeneration);
  if (!linked || !current || read_generation(current) != files) return false;
  return files.empty() || state_.open(*current).mode(files.begin()->first) == file_mode_;
}

void SyncedDirectory::show(const SyncFiles& files) {
  const bool was_pending = is_pending();
  shown_before_ = state_.link_target(kCurrentGeneration);
  try {
    if (!was_pending) state_.create_file(kPendingMarker, "", file_mode_);
    state_.sync();
    const std::string generation = write_generation(files);
    switch_to(generation);
    keep_generations({generation, shown_before_, state_.link_target(kAcceptedGeneration)});
  } catch (const Failure&) {
    roll_back();
    if (!was_pending) state_.remove(kPendingMarker);
    throw;
  }
}

void SyncedDirectory::accept() {
  const auto current = state_.link_target(kCurrentGeneration);
  if (current && current != state_.link_target(kAcceptedGeneration))
    state_.replace_link(kAcceptedGeneration, *current, state_);
}

void SyncedDirectory::mark_decrypted() const {
  if (state_.entry(kDecryptedMarker) == Directory::Entry::kMissing)
    state_.create_file(kDecryptedMarker, "", file_mode_);
}

void SyncedDirectory::remove_old_secrets() const {
  const auto current = state_.link_target(kCurrentGeneration);
  const SyncFiles files = read_generation(current);
  const auto is_gone = [&files](const auto& file) { return !files.contains(file.first); };
  const bool was_decrypted = state_.entry(kDecryptedMarker) != Directory::Entry::kMissing;
  for (const std::string& other : generations()) {
    if (other != current && (was_decrypted || std::ranges::any_of(read_generation(other), is_gone)))
      state_.remove(other);
  }
}

void SyncedDirectory::commit(bool is_plain) {
  accept();
  remove_old_secrets();
  if (is_plain && state_.entry(kDecryptedMarker) != Directory::Entry::kMissing) state_.remove(kDecryptedMarker);
  state_.remove(kPendingMarker);
  state_.sync();
}

bool SyncedDirectory::roll_back() {
  const auto accepted = state_.link_target(kAcceptedGeneration);
  const auto target = read_generation(accepted).empty() ? shown_before_ : accepted;
  switch_to(target);
  keep_generations({target, accepted});
  return target.has_value();
}

}  // namespace ctl
