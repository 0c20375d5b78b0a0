// Parts of the messages of nodes that kvctl looks for, so they never change.
//
// Threading: constants.
#pragma once

namespace kvd::phrases {

inline constexpr char kIsDamaged[] = " is damaged";  // In a job's reason, after the node's name.
inline constexpr char kNothingCanChange[] = "nothing can be changed";  // Ends a refusal.

}  // namespace kvd::phrases
