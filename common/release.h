// The version of this build.
#pragma once

namespace kvd {

// Returns the version, such as "0.3.0". A function, so that a change recompiles only this module.
[[nodiscard]] const char* ReleaseVersion();

}  // namespace kvd
