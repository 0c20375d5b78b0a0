// Contexts: where clusters are and how they are reached, saved under names in
// $XDG_CONFIG_HOME/kvctl/contexts.json, so that nobody has to type it again.
//
// Threading: values.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "common/status.h"

namespace kvd::kvctl {

// The global options that a context holds.
inline constexpr std::array<std::string_view, 6> kContextOptions = {
    "endpoints", "cluster-file", "cacert", "cert", "key", "insecure"};

struct Contexts {
  // By name, without dashes; the value of insecure is empty.
  using Options = std::map<std::string, std::string, std::less<>>;

  std::string current;  // Used where nobody says otherwise; empty: none.
  std::map<std::string, Options, std::less<>> saved;
};

// Where they are, and where the history of `kvctl shell` is; empty if the environment names no
// home.
using Variables = std::function<std::optional<std::string>(std::string_view name)>;
[[nodiscard]] std::string ContextsFile(const Variables& environment);
[[nodiscard]] std::string HistoryFile(const Variables& environment);

// None if there is no file. Errors name the file and what to do.
[[nodiscard]] StatusOr<Contexts> LoadContexts(const std::string& file);

// Makes folders that are missing. Whoever reads meanwhile sees the old ones or the new ones.
[[nodiscard]] Status SaveContexts(const std::string& file, const Contexts& contexts);

}  // namespace kvd::kvctl
