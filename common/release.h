// The version of this build.
#pragma once

namespace kvd {

// "0.3.0". A function, so that a new version compiles one room again and not all of them.
[[nodiscard]] const char* ReleaseVersion();

}  // namespace kvd
