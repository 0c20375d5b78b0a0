#include "server/partition/rules.h"

namespace kvd::partition {

bool IsBroken(TransactionRule /*rule*/) {
  return false;
}

}  // namespace kvd::partition
