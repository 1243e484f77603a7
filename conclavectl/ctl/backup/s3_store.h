#pragma once

#include "ctl/backup/s3_connection.h"
#include "ctl/backup/store.h"

namespace ctl::backup {

// Keeps backups under a prefix of an existing bucket. Opening sends no request.
std::unique_ptr<Store> open_bucket(S3Options options, CredentialSource credentials);

}  // namespace ctl::backup
