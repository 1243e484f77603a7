#include "ctl/cli/age_options.h"

#include <filesystem>

#include "ctl/output/failure.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

Failure key_file_failure(const conclave::Error& error) {
  return Failure(error.code == conclave::Code::kDataLoss ? Exit::kInvalidInput : Exit::kIo, error.message);
}

}  // namespace

conclave::AgeRecipient parse_recipient(std::string_view text, const std::string& origin) {
  auto recipient = conclave::parse_age_recipient(text);
  if (!recipient) throw Failure(Exit::kBadArguments, origin + ": " + recipient.error().message);
  return std::move(*recipient);
}

std::vector<conclave::AgeRecipient> read_recipients(const std::vector<std::string>& values, const std::string& origin) {
  std::vector<conclave::AgeRecipient> recipients;
  for (const std::string& value : values) {
    if (std::error_code ignored; conclave::parse_age_recipient(value) || !std::filesystem::exists(value, ignored)) {
      recipients.push_back(parse_recipient(value, origin + " names no file"));
      continue;
    }
    const auto listed = conclave::read_age_recipients(value);
    if (!listed) throw key_file_failure(listed.error());
    recipients.insert(recipients.end(), listed->begin(), listed->end());
  }
  return recipients;
}

std::vector<conclave::AgeIdentity> read_identities(const std::string& path) {
  std::string warning;
  auto identities = conclave::read_age_identities(path, {}, &warning);
  if (!warning.empty()) warn(warning);
  if (identities) return std::move(*identities);
  if (identities.error().code == conclave::Code::kInvalidArgument)
    throw Failure(Exit::kBadArguments, "--identity takes the name of a file, not the key itself");
  throw key_file_failure(identities.error());
}

}  // namespace ctl
