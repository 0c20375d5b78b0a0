#include "client/kvctl/backup/restore_difference.h"

#include <fmt/format.h>

#include <iterator>

#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/term/escape.h"
#include "common/text.h"

namespace kvd::kvctl {
namespace {

std::string KeySampleLines(std::string_view label, const KeySample& keys) {
  std::string text;
  for (const std::string& key : keys.named) text += fmt::format("{:<11}{}\n", label, ShowKey(key));
  const uint64_t more = keys.count - keys.named.size();
  return more == 0 ? text : text + fmt::format("{:<11}and {} more\n", label, more);
}

}  // namespace

nlohmann::ordered_json DryRunObject(const DryRunView& view) {
  nlohmann::ordered_json out = {{"name", Visible(view.backup_name)},
                                {"equal", view.difference.equal}};
  auto named = nlohmann::ordered_json::array();
  const auto add = [&](const char* label, const KeySample& keys) {
    out[label] = keys.count;
    for (const std::string& key : keys.named) {
      named.emplace_back(KeyObject(key))["difference"] = label;
    }
  };
  add("missing", view.difference.missing);
  add("different", view.difference.different);
  add("new", view.difference.added);
  out["would_write"] = view.writes;
  out["would_delete"] = view.deletions;
  out["keys"] = named;
  out["access_changes"] = view.access_changes;
  return out;
}

void KeySample::Add(std::string_view key) {
  ++count;
  named.emplace(key);
  if (named.size() > kMostNamed) named.erase(std::prev(named.end()));
}

std::string DryRunText(const DryRunView& view) {
  const auto& [missing, different, added, equal] = view.difference;
  std::string text = KeySampleLines("missing", missing) + KeySampleLines("different", different) +
                     KeySampleLines("new", added);
  for (const std::string& change : view.access_changes) {
    text += fmt::format("{:<11}{}\n", "access", change);
  }
  return text + fmt::format(
                    "against {}: {} missing, {} different, {} new, {} equal\n"
                    "without --dry-run, this writes {} and deletes {}\n",
                    Visible(view.backup_name), missing.count, different.count, added.count, equal,
                    Plural(view.writes, "key"), view.deletions);
}

}  // namespace kvd::kvctl
