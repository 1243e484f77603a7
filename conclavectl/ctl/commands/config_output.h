// How the config commands print releases, changes and instances.
#pragma once

#include <string>
#include <vector>

#include "conclave/config_releases.h"
#include "ctl/output/json.h"

namespace ctl {

std::string release_time(const conclave::Release& release);             // "2025-03-01 12:00:00 UTC"
std::string selector_text(const conclave::CanarySelector& selector);    // "10% of the instances with zone=a"
std::string adoption_text(const conclave::InstanceAdoption& instance);  // "web-1: rejected: REASON"

std::string shell_word(const std::string& text);  // quoted if a shell would not take it literally
// A command line that can be pasted into a shell: "conclavectl config promote config/orders/ 7".
std::string config_command_line(const std::string& command, const std::string& prefix, const std::string& rest = {});

// Prints a unified diff. On a terminal, control characters are escaped.
void print_config_changes(const std::vector<conclave::ConfigChange>& changes);

Json config_value_json(const std::string& value);  // {"text": ...}, or {"base64": ...} if it is not UTF-8
Json config_changes_json(const std::vector<conclave::ConfigChange>& changes);
Json release_json(const conclave::Release& release);
Json adoption_json(const conclave::AdoptionCounts& counts);
Json adoption_json(const std::vector<conclave::InstanceAdoption>& instances);

}  // namespace ctl
