// How the events of a watch look: as lines on standard output, and as the environment of --exec.
//
// Pure. Threading: no shared state.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "client/kvctl/cli/settings.h"
#include "client/watch.h"

namespace kvd::kvctl {

struct EventStyle {
  Format format = Format::kText;
  bool keys_only = false;
  bool on_terminal = false;
};

// "put", "deleted", "expired" or "restart".
[[nodiscard]] std::string_view EventKindName(client::WatchEvent::Kind kind);

// A line of JSON, or the kind and further fields, separated by tabs: key and value of a put, the
// key of a deletion, and the partition and the bounds of a restart.
[[nodiscard]] std::string EventLine(const client::WatchEvent& event, const EventStyle& style);

[[nodiscard]] std::string CaughtUpJson();

// The line behind the events of one update of an atomic watch.
[[nodiscard]] std::string EndOfUpdateLine(const EventStyle& style);

// NAME=VALUE for each variable, also for those that are empty. No variable can hold a NUL byte, so
// a key that has one is given in hex, and KVCTL_WATCH_ENCODING says so.
[[nodiscard]] std::vector<std::string> EventVariables(const client::WatchEvent& event);

}  // namespace kvd::kvctl
