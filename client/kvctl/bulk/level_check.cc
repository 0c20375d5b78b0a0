#include "client/kvctl/bulk/level_check.h"

#include <fmt/format.h>

#include "common/collection_format.h"
#include "common/features.h"

namespace kvd::kvctl {

std::optional<client::Error> LevelCheck::Refuse(std::string_view value, const Session& session,
                                                std::optional<Duration> timeout) {
  constexpr Feature kNeeded = Feature::kConsumerGroups;
  if (Includes(level_, kNeeded) || !collection::HasGroups(value)) return std::nullopt;
  const auto ping = session.cluster().Ping({.timeout = timeout});
  if (!ping.ok()) return ping.error();
  level_ = ping->feature_level;
  if (Includes(level_, kNeeded)) return std::nullopt;
  return client::Error{
      .kind = client::ErrorKind::kRefused,
      .reason = Reason::kNodeTooOld,
      .message = fmt::format("a stream with consumer groups needs feature level {}, and the "
                             "cluster has {}; not written: finish the upgrade of all nodes",
                             static_cast<uint32_t>(kNeeded), level_),
      .endpoint = ping->endpoint};
}

}  // namespace kvd::kvctl
