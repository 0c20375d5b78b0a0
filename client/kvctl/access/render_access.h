// The output of `kvctl access show`. It has no hashes of passwords.
//
// Pure. Threading: no shared state.
#pragma once

#include <string>

#include "client/admin.h"

namespace kvd::kvctl {

// If `only` is the URI of an identity, leaves out what is about others.
[[nodiscard]] std::string AccessText(const client::NodeAccess& access, const std::string& only,
                                     bool colour);
[[nodiscard]] std::string AccessJson(const client::NodeAccess& access, const std::string& only);

}  // namespace kvd::kvctl
