#include "client/kvctl/replicate/copy_state.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "client/formats/encoding.h"

namespace kvd::kvctl {
namespace {

constexpr std::string_view kCopyStateFormat = "kvctl-replicate-1";

// Returns a text that no parser below accepts if the field is absent or not a string.
std::string TextOfField(const nlohmann::json& object, const char* name) {
  const auto field = object.find(name);
  return field != object.end() && field->is_string() ? field->get<std::string>() : "?";
}

}  // namespace

std::string CopyStateText(const CopyState& state) {
  const nlohmann::ordered_json object{{"format", kCopyStateFormat},
                                      {"source", state.source.ToString()},
                                      {"target", state.target.ToString()},
                                      {"prefix", formats::ToBase64(state.prefix)},
                                      {"as_of_ms", state.as_of_ms},
                                      {"needs_sweep", state.needs_sweep},
                                      {"token", formats::ToBase64(state.token)}};
  return object.dump() + "\n";
}

std::optional<CopyState> ParseCopyState(std::string_view text) {
  auto object = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  if (!object.is_object() || TextOfField(object, "format") != kCopyStateFormat) return std::nullopt;
  const auto source = Uuid::Parse(TextOfField(object, "source"));
  const auto target = Uuid::Parse(TextOfField(object, "target"));
  const auto prefix = formats::FromBase64(TextOfField(object, "prefix"));
  const auto token = formats::FromBase64(TextOfField(object, "token"));
  if (!source || !target || !prefix.ok() || !token.ok()) return std::nullopt;
  if (!object["as_of_ms"].is_number_unsigned() || !object["needs_sweep"].is_boolean()) {
    return std::nullopt;
  }
  return CopyState{.source = *source,
                   .target = *target,
                   .prefix = *prefix,
                   .token = *token,
                   .as_of_ms = object["as_of_ms"].get<UnixMillis>(),
                   .needs_sweep = object["needs_sweep"].get<bool>()};
}

Result<> CheckSameCluster(std::string_view side, const Uuid& known, const Uuid& found,
                          const std::string& state_file) {
  if (found == known) return Ok();
  return Failure{
      .exit_code = ExitCode::kUnsafe,
      .reason = "CLUSTER_CHANGED",
      .message = fmt::format("replicate: {} is now the cluster {}, and was {}; copying has "
                             "stopped. Check the endpoints. To make the target equal to the source "
                             "as it is now, remove {} and run it again",
                             side, found.ToString(), known.ToString(), state_file)};
}

}  // namespace kvd::kvctl
