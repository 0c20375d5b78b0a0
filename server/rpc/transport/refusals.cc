#include "server/rpc/transport/refusals.h"

#include <utility>

#include "server/observability/metrics_page.h"

namespace kvd::rpc {
namespace {

constexpr std::array kPorts = {"clients", "peers"};

}  // namespace

void Refusals::Tell(const std::string& same, LogLine line, size_t most) {
  const Instant now = clock_.Now();
  {
    absl::MutexLock lock(&mu_);
    if (told_.size() >= most && !told_.contains(same)) {
      std::erase_if(told_, [&](const auto& each) { return each.second.silent_until <= now; });
      if (told_.size() >= most) return;
    }
    const auto [it, is_new] = told_.try_emplace(same);
    Told& told = it->second;
    if (!is_new && now < told.silent_until) {
      ++told.left_out;
      return;
    }
    told.silent_until = now + kPause;
    if (const uint64_t missing = std::exchange(told.left_out, 0); missing > 0) {
      line.fields.emplace_back("left_out", missing);
    }
  }
  logger_.Write(line);
}

void Refusals::TellStranger(Port port, const std::string& from, const std::string& why) {
  const auto index = static_cast<size_t>(port);
  strangers_.at(index).Add();
  Tell(kPorts.at(index) + from + why, {LogLevel::kWarn,
                                       "rpc",
                                       "a stranger was refused: " + why,
                                       {{"port", kPorts.at(index)}, {"from", from}}});
}

void Refusals::AddTo(observability::MetricsPage& page) const {
  for (size_t port = 0; port < kPorts.size(); ++port) {
    page.AddCounter("kvd_rpc_refused_strangers_total",
                    "Handshakes that failed, and at the port for peers also Hello calls of whoever "
                    "could not prove to be the node it says.",
                    strangers_.at(port).value(), {{"port", kPorts.at(port)}});
  }
}

}  // namespace kvd::rpc
