#include "client/kvctl/health/service_hints.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <set>
#include <string_view>

namespace kvd::kvctl {
namespace {

// Formats of ServiceHints, in which {0} is the node.
struct HintFormats {
  std::string_view started_by;
  std::string_view start;
  std::string_view log;
  std::string_view reload = "SIGHUP";
};

// The folder matters because a relative data directory would be empty in another one.
constexpr std::array kHintFormats = {
    HintFormats{"systemd", "start {0} with systemctl start kvd@{0}", "journalctl -u kvd@{0}",
                "systemctl reload kvd@{0}"},
    HintFormats{"kubernetes", "start {0} by mending what kubectl describe pod {0} reports",
                "kubectl logs {0}"},
    HintFormats{"container", "start {0} by starting its container", "the log of its container"},
    HintFormats{"background", "start {0} with the same kvd --background, in the same folder",
                "its log in ~/.local/state/kvd or in log.file"},
    HintFormats{"shell", "start {0} with the same command, in the same folder", "its output"},
};
constexpr HintFormats kAnyHintFormats{"", "start {0}", "its log or journalctl -u kvd@{0}",
                                      "SIGHUP or systemctl reload kvd@{0}"};

std::string_view StartedBy(const client::ClusterStatus& status, const std::string& name) {
  std::set<std::string_view> others;
  for (const client::NodeStatus& node : status.nodes) {
    if (!node.load || node.load->started_by.empty()) continue;
    if (node.name == name) return node.load->started_by;
    others.insert(node.load->started_by);
  }
  return others.size() == 1 ? *others.begin() : std::string_view();
}

}  // namespace

ServiceHints HintsFor(const client::ClusterStatus& status, const std::string& node) {
  const auto* const known =
      std::ranges::find(kHintFormats, StartedBy(status, node), &HintFormats::started_by);
  const HintFormats& formats = known != kHintFormats.end() ? *known : kAnyHintFormats;
  return {.start = fmt::format(fmt::runtime(formats.start), node),
          .log = fmt::format(fmt::runtime(formats.log), node),
          .reload = fmt::format(fmt::runtime(formats.reload), node)};
}

}  // namespace kvd::kvctl
