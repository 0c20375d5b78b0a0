#include "client/kvctl/keys/split_log.h"

#include <fmt/format.h>

#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/jobs/follow.h"
#include "common/event_log.h"
#include "common/key_placement.h"

namespace kvd::kvctl {

void WarnIfPrefixSplitsLog(Session& session, const std::string& prefix) {
  const size_t slash = prefix.find_last_not_of("0123456789");
  if (slash == std::string::npos || prefix[slash] != '/') return;
  const std::string log = prefix.substr(0, slash);
  if (!KeyTagOf(log)) return;
  const auto page = session.cluster().List(
      {.prefix = prefix, .start = EventKey(log, 1)}, 1,
      {.timeout = PollTimeout(session), .want = client::Want::kKeys, .atomic = false});
  if (!page.ok() || page->entries.empty() || !EventPositionOf(page->entries[0].key, log)) return;
  const auto counter = session.cluster().Exists(log, {.timeout = PollTimeout(session)});
  if (!counter.ok() || !counter->version) return;
  session.Warn("COUNTER_LEFT_OUT",
               fmt::format("the prefix has events of the log {0}, but not its counter, without "
                           "which no reader finds them; use the prefix {0}",
                           ShowKey(log)));
}

}  // namespace kvd::kvctl
