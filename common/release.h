// The version of this build.
#pragma once

namespace kvd {

// "0.3.0". A function, so that changing the version recompiles only this module.
[[nodiscard]] const char* ReleaseVersion();

}  // namespace kvd
