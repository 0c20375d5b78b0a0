// Finds out how this process was started, so that advice can say how to start it again.
//
// Threading: no shared state.
#pragma once

#include <string_view>

namespace kvd::daemon {

struct Origin {
  bool in_background = false;    // It has --background.
  bool is_systemd_unit = false;  // It is the main process of a unit.
  bool is_in_pod = false;
  bool is_in_container = false;
  bool is_top_process = false;  // Its parent is pid 1, or outside of its container.
  bool has_terminal = false;    // And is not pid 1, which `docker run -t` gives one.

  [[nodiscard]] static Origin OfThisProcess(bool in_background);
};

// Returns a value of kvd.v1.NodeLoad.started_by. A shell in a container counts as a shell, because
// restarting the container would not start the node.
[[nodiscard]] std::string_view StartedBy(const Origin& origin);

}  // namespace kvd::daemon
