#include "server/daemon/observation/checks.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

namespace kvd::daemon {
namespace {

bool HasLeft(const node::ClusterView& view) {
  const auto is_self = [&](const node::NodeView& each) { return each.card.uuid == view.self.uuid; };
  return view.waiting_for.empty() && std::ranges::none_of(view.nodes, is_self);
}

bool MayLackSoundMajority(const node::ClusterView& view) {
  const auto is_damaged = [](const node::NodeView& each) {
    return each.load && each.load->damaged;
  };
  const auto damaged = std::ranges::count_if(view.nodes, is_damaged);
  return damaged > 0 && 2 * damaged >= view.replication;
}

Check CheckRedisPort(Duration silence) {
  if (silence < node::SentinelReport::kLifetime) return {"redis"};
  return {"redis", fmt::format("the port's thread has not run for {} ms; restart the node",
                               Milliseconds(silence))};
}

}  // namespace

std::vector<Check> CheckLife(const std::optional<NodeFacts>& facts, Duration timeout) {
  Check node{"node"};
  if (!facts) {
    node.wrong = fmt::format("has not answered for {} ms", timeout / std::chrono::milliseconds(1));
  }
  return {node};
}

std::vector<Check> CheckReadiness(const std::optional<NodeFacts>& facts, Duration timeout) {
  std::vector<Check> checks = CheckLife(facts, timeout);
  if (!facts) return checks;
  std::ranges::move(node::CheckReadiness(facts->view), std::back_inserter(checks));
  if (facts->redis_silence) checks.push_back(CheckRedisPort(*facts->redis_silence));
  return checks;
}

std::vector<Check> CheckService(const std::optional<NodeFacts>& facts, Duration timeout) {
  if (facts && HasLeft(facts->view)) return {{"node"}, {"member", "has left its cluster"}};
  std::vector<Check> checks = CheckReadiness(facts, timeout);
  const bool reaches_an_owner = facts && facts->view.leaderless < facts->view.replicas;
  std::erase_if(checks, [&](const Check& check) {
    if (check.name == "owners") return reaches_an_owner;
    return check.name != "node" && check.name != "member" && check.name != "serving" &&
           check.name != "disk" && check.name != "redis";
  });
  return checks;
}

std::vector<Check> CheckStartup(const std::optional<NodeFacts>& facts, Duration timeout) {
  if (facts && MayLackSoundMajority(facts->view)) return CheckService(facts, timeout);
  return CheckReadiness(facts, timeout);
}

observability::HttpResponse Report(std::string_view word, const std::vector<Check>& checks,
                                   bool verbose) {
  std::string text;
  bool good = true;
  for (const Check& check : checks) {
    const bool fails = !check.wrong.empty();
    good = good && !fails;
    if (fails || verbose) text += fmt::format("{}: {}\n", check.name, fails ? check.wrong : "ok");
  }
  text += fmt::format("{}{}\n", good ? "" : "not ", word);
  return {.code = good ? 200 : 503, .body = text};
}

}  // namespace kvd::daemon
