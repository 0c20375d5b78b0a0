#include "common/release.h"

namespace kvd {

const char* ReleaseVersion() {
  return KVD_VERSION;
}

}  // namespace kvd
