#include "ctl/sync/file_sync.h"

#include <utility>

#include "ctl/output/text.h"

namespace ctl {
namespace {

// Leaves time for the second half of `mv DIR old; cp -a old DIR`.
constexpr int kChecksBeforeRestoring = 4;

}  // namespace

FileSync::FileSync(Options options) : options_(std::move(options)) { follow_path(); }

conclave::Result<bool> FileSync::apply(const conclave::ConfigSet& set) {
  SyncFiles files;
  try {
    files = files_of_keys(set);
    if (files.empty() && !options_.allow_empty) {
      throw Failure(Exit::kError, "there are no keys below \"" + escape(options_.prefix) + "\", so " + options_.path +
                                      " is left unchanged; check the prefix and the cluster, or pass --allow-empty");
    }
  } catch (const Failure& failure) {
    return reject(failure, false);
  }
  try {
    follow_path();
    return update(files, set.revision());
  } catch (const Failure& failure) {
    return reject(failure, retries_.record_failure(files, false));
  }
}

tl::unexpected<conclave::Error> FileSync::reject(const Failure& failure, bool retried) {
  exit_code_ = failure.code();
  return conclave::fail(retried ? conclave::Code::kUnavailable : conclave::Code::kInvalidArgument, failure.what());
}

bool FileSync::recheck() {
  if (!retries_.is_scheduled()) retries_ = {};
  const bool unlinked = directory_ && accepted_ && !retries_.is_scheduled() && !directory_->has_links(*accepted_);
  checks_while_gone_ = unlinked || (directory_ && !directory_->is_at_its_path()) ? checks_while_gone_ + 1 : 0;
  const bool gone = checks_while_gone_ >= kChecksBeforeRestoring;
  if (!gone && !retries_.take_due()) return false;
  try {
    follow_path();  // apply() does not run if the newest keys are rejected permanently
  } catch (const Failure& failure) {
    if (gone) warn(failure.what());
    retries_.schedule();
  }
  return true;
}

// A new directory first gets the accepted files, so that a rejection returns to them and not to an older copy.
void FileSync::follow_path() {
  if (directory_ && directory_->is_at_its_path()) return;
  if (directory_)
    print_diagnostic("conclavectl: " + options_.path + " was moved, replaced or deleted; opening it again");
  directory_.reset();
  auto opened = std::make_unique<SyncedDirectory>(options_.path, options_.prefix, options_.inherits, options_.mode);
  if (!accepted_) {
    if (SyncFiles found = opened->accepted_files(); !found.empty()) accepted_ = std::move(found);
  } else if (!opened->shows(*accepted_)) {
    opened->claim();
    if (options_.decrypts) opened->mark_decrypted();
    opened->show(*accepted_);
    opened->accept();
  }
  directory_ = std::move(opened);
}

conclave::Result<bool> FileSync::update(const SyncFiles& files, conclave::Revision revision) {
  const std::string what = std::to_string(files.size()) + (files.size() == 1 ? " file" : " files") + " in " +
                           options_.path + " at revision " + std::to_string(number(revision));
  const bool shown = directory_->shows(files);
  const bool retry = retries_.has_failed(files);
  directory_->claim();
  if (options_.decrypts) directory_->mark_decrypted();
  if (shown && !directory_->is_pending()) {
    accepted_ = files;
    directory_->commit(!options_.decrypts);  // an older version may have left a removed secret
    if (!std::exchange(announced_, true) || retry) print_diagnostic("conclavectl: up to date: " + what);
    return true;
  }
  // On a fresh host the command may fail because the program is not running, and the program may need the files to
  // start. So the newest files stay until some are accepted.
  const bool stays = !accepted_ && !options_.once;
  const bool has_fallback = shown ? accepted_ && accepted_ != files : !stays || !directory_->visible_files().empty();
  const bool settled = accepted_ && !directory_->is_pending();  // the program runs the accepted files
  if (!shown) directory_->show(files);
  const conclave::Status loaded = load_visible_files(retry, !options_.decrypts);
  if (loaded) {
    announced_ = true;
    print_diagnostic("conclavectl: synced " + what);
    return true;
  }
  const bool untouched = loaded.error().code == conclave::Code::kFailedPrecondition;
  bool suspect = false;
  if (untouched && settled) {
    directory_->roll_back();
    directory_->commit(false);
  } else if (has_fallback) {
    const bool restored = restore_previous_files(retry);
    if (!restored && stays) directory_->show(files);
    suspect = restored && !untouched;
  }
  if (!accepted_) directory_->remove_old_secrets();  // no commit may ever follow
  return reject(Failure(Exit::kError, loaded.error().message), retries_.record_failure(files, suspect));
}

// Runs the command, and commits the files if it succeeds.
conclave::Status FileSync::load_visible_files(bool quiet, bool is_plain) {
  SyncFiles files = directory_->visible_files();
  if (options_.command) {
    if (auto ran = options_.command->run(quiet); !ran) return ran;
  }
  accepted_ = std::move(files);
  directory_->commit(is_plain);
  return {};
}

// Returns whether the program accepts them. The command runs again, because its failed run may have stopped the program
// or loaded part of the files.
bool FileSync::restore_previous_files(bool quiet) {
  if (!directory_->roll_back()) return false;
  const conclave::Status loaded = load_visible_files(quiet, false);
  if (!loaded && !quiet) warn("while restoring the previous files: " + loaded.error().message);
  return loaded.has_value();
}

}  // namespace ctl
