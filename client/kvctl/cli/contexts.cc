#include "client/kvctl/cli/contexts.h"

#include <fmt/format.h>
#include <unistd.h>

#include <filesystem>
#include <nlohmann/json.hpp>
#include <system_error>

#include "client/files/file.h"
#include "client/kvctl/term/console.h"
#include "common/hash.h"

namespace kvd::kvctl {
namespace {

using nlohmann::json;

constexpr size_t kMaxFileBytes = size_t{1} << 20U;

// nullopt if `text` is not a valid file of contexts.
std::optional<Contexts> Parse(const std::string& text) {
  const json object = json::parse(text, nullptr, /*allow_exceptions=*/false);
  if (!object.is_object()) return std::nullopt;
  Contexts contexts;
  for (const auto& [key, value] : object.items()) {
    if (key == "current" && value.is_string()) {
      contexts.current = value;
    } else if (key == "contexts" && value.is_object()) {
      for (const auto& [name, options] : value.items()) {
        if (!options.is_object()) return std::nullopt;
        Contexts::Options& saved = contexts.saved[name];
        for (const auto& [option, text_of] : options.items()) {
          if (!text_of.is_string()) return std::nullopt;
          saved[option] = text_of;
        }
        saved.erase("kept");  // Releases up to 0.13.0 stored this field, which is not an option.
      }
    } else {
      return std::nullopt;
    }
  }
  return contexts;
}

// The path of kvctl's `file` by the XDG Base Directory Specification; empty if no folder is set.
std::string FileAt(const Variables& environment, const std::string& folder,
                   std::string_view in_home, std::string_view file) {
  if (!folder.empty()) return fmt::format("{}/kvctl/{}", folder, file);
  const std::string home = environment("HOME").value_or("");
  return home.empty() ? "" : fmt::format("{}/{}/kvctl/{}", home, in_home, file);
}

}  // namespace

std::string ContextsFile(const Variables& environment) {
  // A relative folder counts too, or a script that names one would use the user's current context.
  const std::string folder = environment("XDG_CONFIG_HOME").value_or("");
  return FileAt(environment, folder, ".config", "contexts.json");
}

std::string HistoryFile(const Variables& environment) {
  const std::string folder = environment("XDG_STATE_HOME").value_or("");
  return FileAt(environment, folder.starts_with('/') ? folder : "", ".local/state", "history");
}

std::string MembersFileOfContext(const std::string& contexts_file, const std::string& history_file,
                                 std::string_view name) {
  if (history_file.empty()) return "";
  // A name may have any characters, and several files of contexts may share the folder.
  const uint64_t hash = Hash64(fmt::format("{}\n{}", contexts_file, name));
  return std::filesystem::path(history_file).parent_path() /
         fmt::format("members-{:016x}.json", hash);
}

StatusOr<Contexts> LoadContexts(const std::string& file) {
  std::error_code ignored;
  if (file.empty() || !std::filesystem::exists(file, ignored)) return Contexts{};
  const auto text = ReadFile(file, kMaxFileBytes);
  if (!text.ok()) return text.status();
  auto contexts = Parse(*text);
  if (contexts) return *std::move(contexts);
  return MakeStatus(StatusCode::kInvalidArgument,
                    fmt::format("{} is not what kvctl wrote; correct it or remove it", file));
}

Status SaveContexts(const std::string& file, const Contexts& contexts) {
  KVD_RETURN_IF_ERROR(files::MakeFolders(std::filesystem::path(file).parent_path()));
  const nlohmann::ordered_json all = {{"contexts", contexts.saved}, {"current", contexts.current}};
  return files::ReplaceFile(file, all.dump(2) + "\n", files::Readers::kByUmask,
                            fmt::format(".new.{}", getpid()));
}

}  // namespace kvd::kvctl
