#include "client/kvctl/bulk/level_check.h"

#include <fmt/format.h>

#include "common/collection_format.h"
#include "common/features.h"

namespace kvd::kvctl {

std::optional<client::Error> LevelCheck::Refuse(std::string_view value, const Session& session,
                                                std::optional<Duration> timeout) {
  const bool is_large = collection::HasLargeValues(value);
  const Feature needed = is_large ? Feature::kLargeValues : Feature::kConsumerGroups;
  if (Includes(level_, needed) || !(is_large || collection::HasGroups(value))) return std::nullopt;
  const auto ping = session.cluster().Ping({.timeout = timeout});
  if (!ping.ok()) return ping.error();
  level_ = ping->feature_level;
  if (Includes(level_, needed)) return std::nullopt;
  return client::Error{
      .kind = client::ErrorKind::kRefused,
      .reason = Reason::kNodeTooOld,
      .message = fmt::format("a {} needs feature level {}, and the "
                             "cluster has {}; not written: finish the upgrade of all nodes",
                             is_large ? "large string or element" : "stream with consumer groups",
                             static_cast<uint32_t>(needed), level_),
      .endpoint = ping->endpoint};
}

}  // namespace kvd::kvctl
