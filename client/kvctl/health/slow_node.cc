#include "client/kvctl/health/slow_node.h"

#include <fmt/format.h>

#include <chrono>
#include <string>

#include "client/kvctl/health/checks.h"
#include "client/kvctl/term/layout.h"

namespace kvd::kvctl {
namespace {

std::string DescribeSlowness(const Slowness& why) {
  const std::string own = FormatLatency(why.own);
  const std::string of_peers = FormatLatency(why.of_peers);
  if (why.part == Slowness::Part::kDisk) {
    return fmt::format("a write to its log took {}, against {} on other nodes", own, of_peers);
  }
  if (why.part == Slowness::Part::kLink) {
    return fmt::format("a large message on its link took {}, against {} between other nodes", own,
                       of_peers);
  }
  return fmt::format("it took {} for what takes other nodes {}", own, of_peers);
}

// A slow link can be so full of replicated writes that its node is suspected again and again.
bool IsSwamped(const client::NodeStatus& node) {
  constexpr Duration kLongestSilence = std::chrono::seconds(10);
  return node.load->slowness->part == Slowness::Part::kLink && node.silent < kLongestSilence &&
         node.silent_reason != "connection refused";
}

std::string HowToSpeedUp(const std::string& node, const Slowness& why) {
  const std::string look =
      why.part == Slowness::Part::kLink
          ? fmt::format("look at the network link of {} (ethtool, tc -s qdisc, other traffic)",
                        node)
          : fmt::format("look at the disk of {} (iostat -x, dmesg, its quota of IOPS)", node);
  return fmt::format(
      "{}; {} takes its partitions back once it has kept up for 20 s, or for up to "
      "10 minutes if it was slow before",
      look, node);
}

}  // namespace

bool IsSlow(const client::NodeStatus& node) {
  return node.load && node.load->slowness && (Reports(node) || IsSwamped(node));
}

void CheckSlowNodes(const Survey& survey, Health& health) {
  for (const client::NodeStatus& node : survey.status.nodes) {
    // A stall is the worse form of the same fault, and has a finding of its own.
    if (!IsSlow(node) || node.load->disk_stalled) continue;
    const Slowness& why = *node.load->slowness;
    health.AddWrong(
        {.node = node.name,
         .what = fmt::format("{} is slow: {}", node.name, DescribeSlowness(why)),
         .meaning = fmt::format("{0} gives its partitions to other replicas; writes are slow where "
                                "a majority needs {0}, as while another node is down",
                                node.name),
         .next = HowToSpeedUp(node.name, why)});
  }
}

}  // namespace kvd::kvctl
