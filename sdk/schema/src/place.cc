#include "place.h"

#include "document/text.h"

namespace conclave::inline v1::internal {

std::string dotted_name(const Place& place, std::size_t part_bytes_max) {
  const std::string own = place.index ? std::to_string(*place.index) : config::printable(place.name, part_bytes_max);
  std::string above = place.above != nullptr ? dotted_name(*place.above, part_bytes_max) : "";
  return above.empty() ? own : std::move(above) + "." + own;
}

ErrorText fault_at(const Place& place, const ErrorText& what) {
  const std::string where = dotted_name(place, 80);
  return where.empty() ? what : where + ": " + what;
}

}  // namespace conclave::inline v1::internal
