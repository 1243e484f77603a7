// Keeps decrypted text out of messages. The application writes some of them, so they are compared with that text.
#pragma once

#include <string>

#include "conclave/result.h"
#include "document/set_content.h"

namespace conclave::inline v1::internal::config {

// Puts "<secret>" in place of each word that occurs in the decrypted values of `keys`, but neither in its other values
// nor among its names and those of the fields.
std::string mask_secrets(std::string message, const SetContent& keys);

// If `keys` has decrypted values, the error loses those words, and also all values as in the log.
Error without_secrets(Error error, const SetContent& keys);

}  // namespace conclave::inline v1::internal::config
