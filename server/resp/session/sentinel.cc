#include "server/resp/session/sentinel.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

namespace kvd::resp {
namespace {

Reply DescribeMaster(const std::string& name, const config::HostPort& at) {
  const auto text = Reply::Bulk;
  return Reply::Map({text("name"), text(name), text("ip"), text(at.host), text("port"),
                     text(std::to_string(at.port)), text("flags"), text("master"),
                     text("role-reported"), text("master"), text("num-slaves"), text("0"),
                     text("num-other-sentinels"), text("0"), text("quorum"), text("1")});
}

}  // namespace

Reply Sentinel(const Words& words, const ServerContext& context) {
  const std::string& name = context.backend.settings().resp.sentinel_name;
  if (name.empty()) {
    return Reply::Error("ERR this node is no Sentinel; set resp.sentinel_name in the cluster file");
  }
  const config::HostPort& self = context.client.node_address;
  if (words.size() == 2 && Is(words[1], "masters")) {
    return Reply::Array({DescribeMaster(name, self)});
  }
  const auto asks = [&](std::string_view what) { return words.size() == 3 && Is(words[1], what); };
  if (asks("get-master-addr-by-name")) {
    if (words[2] != name) return Reply::NullArray();
    return Reply::Array({Reply::Bulk(self.host), Reply::Bulk(std::to_string(self.port))});
  }
  if (!asks("master") && !asks("sentinels") && !asks("replicas") && !asks("slaves")) {
    return UnknownSubcommand(words);
  }
  if (words[2] != name) {
    return Reply::Error(
        fmt::format("ERR No such master with that name; resp.sentinel_name is {}", Cited(name)));
  }
  return asks("master") ? DescribeMaster(name, self) : Reply::Array();
}

bool IsSentinelChannel(std::string_view name, const Settings& settings) {
  constexpr std::array<std::string_view, 12> kChannels = {"+switch-master",
                                                          "switch-master",
                                                          "+sentinel",
                                                          "+slave",
                                                          "+slave-reconf-done",
                                                          "+replica-reconf-done",
                                                          "+sdown",
                                                          "-sdown",
                                                          "[-+]sdown",
                                                          "+odown",
                                                          "-odown",
                                                          "[-+]odown"};
  return !settings.resp.sentinel_name.empty() && std::ranges::count(kChannels, name) > 0;
}

}  // namespace kvd::resp
