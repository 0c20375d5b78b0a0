#include "client/kvctl/replicate/copy_state.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "client/formats/encoding.h"
#include "common/standby.h"

namespace kvd::kvctl {
namespace {

constexpr std::string_view kCopyStateFormat = "kvctl-replicate-1";

// An earlier release must refuse such a file. It would write without the id, also after a
// promotion.
constexpr std::string_view kStandbyStateFormat = "kvctl-replicate-2";

// Returns a text that no parser below accepts if the field is absent or not a string.
std::string TextOfField(const nlohmann::json& object, const char* name) {
  const auto field = object.find(name);
  return field != object.end() && field->is_string() ? field->get<std::string>() : "?";
}

Failure ClusterChanged(std::string_view side, const Uuid& known, std::string_view found,
                       const std::string& state_file) {
  return {
      .exit_code = ExitCode::kUnsafe,
      .reason = "CLUSTER_CHANGED",
      .message = fmt::format("replicate: {} is now the cluster {}, and was {}; copying has "
                             "stopped. Check the endpoints. To make the target equal to the source "
                             "as it is now, remove {} and run it again",
                             side, found, known.ToString(), state_file)};
}

}  // namespace

std::string CopyStateText(const CopyState& state) {
  nlohmann::ordered_json object{{"format", kCopyStateFormat},
                                {"source", state.source.ToString()},
                                {"target", state.target.ToString()},
                                {"prefix", formats::ToBase64(state.prefix)},
                                {"as_of_ms", state.as_of_ms},
                                {"needs_sweep", state.needs_sweep},
                                {"needs_repair", state.needs_repair},
                                {"token", formats::ToBase64(state.token)},
                                {"target_token", formats::ToBase64(state.target_token)}};
  if (state.copy_id != 0) {
    object["format"] = kStandbyStateFormat;
    object["copy_id"] = state.copy_id;
  }
  if (!state.undo_record.empty()) object["undo_record"] = formats::ToBase64(state.undo_record);
  return object.dump() + "\n";
}

std::optional<CopyState> ParseCopyState(std::string_view text) {
  auto object = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  if (!object.is_object()) return std::nullopt;
  const uint64_t copy_id =
      object["copy_id"].is_number_unsigned() ? object["copy_id"].get<uint64_t>() : 0;
  const std::string_view format = copy_id != 0 ? kStandbyStateFormat : kCopyStateFormat;
  if (TextOfField(object, "format") != format) return std::nullopt;
  // Files of earlier releases lack these.
  object.emplace("needs_repair", false);
  object.emplace("target_token", "");
  object.emplace("undo_record", "");
  const auto source = Uuid::Parse(TextOfField(object, "source"));
  const auto target = Uuid::Parse(TextOfField(object, "target"));
  const auto prefix = formats::FromBase64(TextOfField(object, "prefix"));
  const auto token = formats::FromBase64(TextOfField(object, "token"));
  const auto target_token = formats::FromBase64(TextOfField(object, "target_token"));
  if (!source || !target || !prefix.ok() || !token.ok() || !target_token.ok()) return std::nullopt;
  const auto undo_record = formats::FromBase64(TextOfField(object, "undo_record"));
  if (!undo_record.ok() || !object["as_of_ms"].is_number_unsigned()) return std::nullopt;
  for (const char* flag : {"needs_sweep", "needs_repair"}) {
    if (!object[flag].is_boolean()) return std::nullopt;
  }
  return CopyState{.source = *source,
                   .target = *target,
                   .prefix = *prefix,
                   .token = *token,
                   .as_of_ms = object["as_of_ms"].get<UnixMillis>(),
                   .needs_sweep = object["needs_sweep"].get<bool>(),
                   .needs_repair = object["needs_repair"].get<bool>(),
                   .target_token = *target_token,
                   .copy_id = copy_id,
                   .undo_record = *undo_record};
}

Result<> CheckSameCluster(std::string_view side, const Uuid& known, const Uuid& found,
                          const std::string& state_file) {
  if (found == known) return Ok();
  return ClusterChanged(side, known, found.ToString(), state_file);
}

Failure ExplainStop(Failure failure, const CopyState& state, const std::string& state_file) {
  if (failure.metadata.contains(kBarredCopy)) {
    return {.exit_code = ExitCode::kUnsafe,
            .reason = "COPY_BARRED",
            .message = fmt::format(
                "replicate: the target was promoted, or another copy has taken it over; this copy "
                "has ended for good. To make the target a standby again, and lose what was "
                "written there, remove {} and run it again with --erase-target-writes",
                state_file)};
  }
  if (HasReason(failure, Reason::kWrongCluster)) {
    const bool is_source = failure.metadata["expected"] == state.source.ToString();
    return ClusterChanged(is_source ? "the source" : "the target",
                          is_source ? state.source : state.target, failure.metadata["actual"],
                          state_file);
  }
  if (!HasReason(failure, Reason::kHistoryLost)) return failure;
  failure.message = fmt::format(
      "replicate: the source {}. Copying has stopped, because the target may have the only copy of "
      "them; kvctl compare shows what differs. To keep the target's data, switch over to it, or "
      "copy it back with --once and a temporary --state. To make the target equal to the source as "
      "it is now, remove {} and run it again",
      failure.metadata["history"] == "unknown"
          ? "has changed its owners too often to tell whether it still has all copied changes"
          : "has lost changes that were copied, as after a start from old snapshots",
      state_file);
  return failure;
}

}  // namespace kvd::kvctl
