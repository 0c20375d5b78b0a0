#include "client/kvctl/access/missing_grant.h"

#include <fmt/format.h>

#include "client/admin.h"
#include "client/kvctl/access/policy_editor.h"
#include "client/kvctl/jobs/follow.h"
#include "client/kvctl/term/escape.h"
#include "common/reserved_keys.h"
#include "config/access_rules.h"

namespace kvd::kvctl {

void NoteIfNoClientMayUse(Session& session, std::string prefix, const std::string& into) {
  const auto& tls = session.access().tls;
  if (!tls || tls->cert_file.empty() || session.settings().quiet || session.json()) return;
  prefix.insert(DatabasePrefix(DatabaseHolding(prefix)).size(), into);
  const auto access = client::Admin(session.cluster()).GetAccess({.timeout = PollTimeout(session)});
  if (!access.ok() || MayAnyClientUse(access->policy, prefix, access->uri_prefix)) return;
  const bool needs_adoption = !access->policy.is_adopted && access->file_has_access;
  session.Note(fmt::format(
      "only admins of {} may use these keys; for each program, run there: {}{}",
      Visible(access->uri_prefix), needs_adoption ? "kvctl access adopt; " : "",
      config::GrantCommand("client/NAME", {config::Permission::kRead, config::Permission::kWrite},
                           prefix)));
}

}  // namespace kvd::kvctl
