#include "client/kvctl/bulk/impact.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/term/escape.h"
#include "common/reserved_keys.h"
#include "common/text.h"

namespace kvd::kvctl {
namespace {

constexpr uint64_t kFewestComparedKeys = 20;

std::string ImpactTargetText(const Impact& impact) {
  if (!impact.target) return "the folder " + Visible(impact.folder);
  std::string text = "cluster " + impact.target->ToString();
  std::string_view prefix = impact.prefix;
  if (const uint32_t database = DatabaseHolding(prefix); database != 0) {
    text += fmt::format(", database {}", database);
    prefix = NameInDatabase(prefix);
  }
  return prefix.empty() ? text : fmt::format("{}, prefix {}", text, ShowKey(prefix));
}

std::string WithKeyCount(const std::string& place, std::optional<uint64_t> keys) {
  return keys ? fmt::format("{}: {}", place, Plural(*keys, "key")) : place;
}

// As in "overwrites 2 keys, deletes 1 key, such as "a"".
std::string ImpactEffectText(const Impact& impact) {
  const std::string_view noun = impact.target ? "key" : "backup";
  std::vector<std::string> effects;
  std::vector<std::string_view> uncounted;
  for (const auto& [verb, count] :
       {std::pair("add", impact.adds), std::pair("overwrite", impact.overwrites),
        std::pair("delete", impact.deletes)}) {
    if (!count) uncounted.emplace_back(verb);
    if (count > 0U) effects.push_back(fmt::format("{}s {}", verb, Plural(*count, noun)));
  }
  if (!uncounted.empty()) {
    effects.push_back(fmt::format("may {} {}s", fmt::join(uncounted, " or "), noun));
  }
  if (effects.empty()) effects.push_back(fmt::format("changes no {}", noun));
  if (!impact.example.empty()) effects.push_back("such as " + ShowKey(impact.example));
  if (!impact.also.empty()) effects.push_back("and " + impact.also);
  return fmt::format("{}", fmt::join(effects, ", "));
}

bool IsDoubt(const Surprise& surprise) {
  return !surprise.how_to_override.empty();
}

std::string SurpriseText(const Surprise& surprise) {
  if (!IsDoubt(surprise)) return surprise.message;
  return fmt::format("{}. To go on all the same, {}", surprise.message, surprise.how_to_override);
}

// Warns of all surprises but `except`.
void WarnOfSurprises(Session& session, const Impact& impact, const Surprise* except = nullptr) {
  for (const Surprise& surprise : impact.surprises) {
    if (&surprise != except) session.Warn(surprise.code, SurpriseText(surprise));
  }
}

}  // namespace

Failure RefusalFor(const Surprise& doubt) {
  return {.exit_code = ExitCode::kUnsafe, .reason = doubt.code, .message = SurpriseText(doubt)};
}

NamedCluster NamedCluster::Of(const client::ClusterStatus& status) {
  return {status.cluster, status.cluster_id.value_or(Uuid{})};
}

std::string NamedCluster::ToString() const {
  return fmt::format("{} ({})", Visible(name), id.ToString().substr(0, 8));
}

bool HasFarFewerKeys(uint64_t keys, uint64_t reference) {
  return reference >= kFewestComparedKeys && keys < reference - reference / 2;
}

std::string ImpactText(const Impact& impact) {
  std::string text;
  const auto add = [&text](std::string_view label, const std::string& value) {
    if (!value.empty()) text += fmt::format("{:<11}{}\n", label, value);
  };
  add("record", Visible(impact.record));
  add("undoes", Visible(impact.recorded_command));
  add("backup", Visible(impact.backup));
  if (impact.source) {
    add("from", WithKeyCount("cluster " + impact.source->ToString(), impact.source_keys));
  }
  add(impact.source ? "to" : "in", WithKeyCount(ImpactTargetText(impact), impact.target_keys));
  add("effect", ImpactEffectText(impact));
  return text;
}

nlohmann::ordered_json ImpactObject(const Impact& impact) {
  auto object = nlohmann::ordered_json::object();
  for (const auto& [field, cluster] :
       {std::pair("source", impact.source), std::pair("target", impact.target)}) {
    if (cluster) object[field] = {{"name", Visible(cluster->name)}, {"id", cluster->id.ToString()}};
  }
  if (!impact.backup.empty()) object["backup"] = Visible(impact.backup);
  if (!impact.record.empty()) object["record"] = Visible(impact.record);
  if (!impact.folder.empty()) object["folder"] = Visible(impact.folder);
  if (!impact.prefix.empty()) object["prefix"] = KeyObject(impact.prefix);
  for (const auto& [field, count] :
       {std::pair("adds", impact.adds), std::pair("overwrites", impact.overwrites),
        std::pair("deletes", impact.deletes)}) {
    object[field] = count ? nlohmann::ordered_json(*count) : nullptr;
  }
  if (impact.source_keys) object["source_keys"] = *impact.source_keys;
  if (impact.target_keys) object["target_keys"] = *impact.target_keys;
  object["surprises"] = nlohmann::ordered_json::array();
  for (const Surprise& surprise : impact.surprises) object["surprises"].push_back(surprise.code);
  return object;
}

Result<> AnnounceImpact(Session& session, const Impact& impact, Consent consent) {
  const auto doubt = std::ranges::find_if(impact.surprises, IsDoubt);
  if (doubt != impact.surprises.end()) {
    WarnOfSurprises(session, impact, &*doubt);
    return WithPrefix(fmt::format("{}: nothing was changed: ", impact.command), RefusalFor(*doubt));
  }
  WarnOfSurprises(session, impact);
  const Settings& settings = session.settings();
  if (settings.yes || consent == Consent::kGiven) return Ok();
  if (!settings.may_ask) {
    return UsageFailure(fmt::format("{}: in {}, this {}; add --yes to go on", impact.command,
                                    ImpactTargetText(impact), ImpactEffectText(impact)));
  }
  if (!session.Confirm(ImpactText(impact) + "Go on?")) {
    return Failure{.reason = "DECLINED", .message = "nothing was changed"};
  }
  session.StartClock();
  return Ok();
}

Result<> PrintDryRun(Session& session, const Impact& impact, std::string_view details,
                     nlohmann::ordered_json fields) {
  WarnOfSurprises(session, impact);
  if (!session.json()) return session.Print(std::string(details) + ImpactText(impact));
  fields["impact"] = ImpactObject(impact);
  return session.Print(fields.dump() + "\n");
}

}  // namespace kvd::kvctl
