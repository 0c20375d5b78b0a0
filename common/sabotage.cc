#include "common/sabotage.h"

namespace kvd {

// The definition is weak, so that a test can link its own, and the compiler never inlines this one.
// The declaration must not be weak, because a weak reference takes no object from a static library.
[[gnu::weak]] bool IsBroken(Rule /*rule*/) {
  return false;
}

}  // namespace kvd
