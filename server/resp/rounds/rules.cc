#include "server/resp/rounds/rules.h"

namespace kvd::resp {

bool IsBroken(PortRule /*rule*/) {
  return false;
}

}  // namespace kvd::resp
