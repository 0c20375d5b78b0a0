#include "client/kvctl/keys/lock_guard.h"

#include <fmt/format.h>

#include <string_view>

#include "client/formats/encoding.h"
#include "client/kvctl/cli/render_entry.h"

namespace kvd::kvctl {
namespace {

std::optional<client::BatchItem> ParseGuard(std::string_view text) {
  const size_t colon = text.find(':');
  if (colon == std::string_view::npos) return std::nullopt;
  const auto key = formats::FromBase64(text.substr(0, colon));
  const auto value = formats::FromBase64(text.substr(colon + 1));
  if (!key.ok() || !value.ok() || key->empty() || value->empty()) return std::nullopt;
  return client::BatchItem{
      .key = *key, .if_value = *value, .action = client::BatchItem::Action::kCheck};
}

}  // namespace

std::string GuardVariable(const client::BatchItem& guard) {
  return fmt::format("KVCTL_LOCK_GUARD={}:{}", formats::ToBase64(guard.key),
                     formats::ToBase64(guard.if_value.value_or("")));
}

Result<std::optional<client::BatchItem>> GuardOf(const Settings& settings,
                                                 const CommandLine& line) {
  if (!line.Has(kIfLockHeld.name)) return std::optional<client::BatchItem>();
  if (auto guard = ParseGuard(settings.lock_guard)) return guard;
  return UsageFailure(
      fmt::format("--if-lock-held: KVCTL_LOCK_GUARD is {}, so nothing was written; run this under "
                  "kvctl lock, and pass the variable on through sudo or ssh",
                  settings.lock_guard.empty() ? "not set" : "damaged"));
}

Failure GuardFailed(const client::BatchItem& guard) {
  return {.exit_code = ExitCode::kDegraded,
          .reason = "LOCK_LOST",
          .message =
              fmt::format("not written: the lock {} is lost or released, or is in another cluster",
                          ShowKey(guard.key))};
}

}  // namespace kvd::kvctl
