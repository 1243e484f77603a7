// The names of enumerators in etcd's JSON messages, indexed by their values.
#pragma once

namespace conclave::inline v1::internal {

inline constexpr const char* kSortOrderNames[] = {"NONE", "ASCEND", "DESCEND"};
inline constexpr const char* kSortTargetNames[] = {"KEY", "VERSION", "CREATE", "MOD", "VALUE"};
inline constexpr const char* kCompareResultNames[] = {"EQUAL", "GREATER", "LESS", "NOT_EQUAL"};
inline constexpr const char* kCompareTargetNames[] = {"VERSION", "CREATE", "MOD", "VALUE", "LEASE"};
// The field that holds the operand of each compare target.
inline constexpr const char* kCompareOperandNames[] = {"version", "create_revision", "mod_revision", "value", "lease"};

}  // namespace conclave::inline v1::internal
