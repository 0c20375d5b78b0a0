#include "common/version/commit.h"

#include "common/release.h"
#include "common/version/generated.h"

namespace kvd::version {

std::string_view Commit() {
  return KVD_COMMIT;
}

std::string VersionAndCommit() {
  return std::string(ReleaseVersion()) + " (commit " KVD_COMMIT ")";
}

}  // namespace kvd::version
