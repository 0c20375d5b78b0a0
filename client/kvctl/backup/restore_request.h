// What the command line of `restore` asks for. Options that contradict each other are refused.
//
// Pure. Threading: values.
#pragma once

#include <optional>

#include "client/backup/restore_scope.h"
#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/result.h"
#include "common/clock.h"

namespace kvd::kvctl {

struct RestoreRequest {
  backup::RestoreScope scope{};
  std::optional<UnixMillis> before{};
  bool has_empty_prefix = false;  // It is for all keys, or for a whole database.
  bool overwrites = false;        // Also set with `is_exact`.
  bool is_exact = false;
  bool is_dry_run = false;
  bool skips_damaged = false;
};

Result<RestoreRequest> RestoreRequestOf(const CommandLine& line, UnixMillis now);

}  // namespace kvd::kvctl
