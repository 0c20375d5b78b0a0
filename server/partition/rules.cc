#include "server/partition/rules.h"

namespace kvd::partition {

bool IsBroken(TransactionRule /*rule*/) {
  return false;
}

bool IsBroken(ReadRule /*rule*/) {
  return false;
}

bool IsBroken(LookupRule /*rule*/) {
  return false;
}

bool IsBroken(RangeRule /*rule*/) {
  return false;
}

bool IsBroken(DamageRule /*rule*/) {
  return false;
}

bool IsBroken(AppendRule /*rule*/) {
  return false;
}

bool IsBroken(PartsRule /*rule*/) {
  return false;
}

}  // namespace kvd::partition
