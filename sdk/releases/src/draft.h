// An edit applied to the current state of a prefix, and checked.
#pragma once

#include "store.h"

namespace conclave::inline v1::internal::releases {

struct Draft {
  Snapshot snapshot;
  Values values = {};
  EditCheck check = {};
};

struct DraftOptions {
  bool rollback = false;  // the edit repeats an earlier release
  bool force = false;     // as in ReleaseOptions
};

Result<Draft> make_draft(const Store& store, const ConfigEdit& edit, DraftOptions options);

Released released_from(Release release, EditCheck check, Revision revision);

}  // namespace conclave::inline v1::internal::releases
