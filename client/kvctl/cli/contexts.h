// A context is a named set of the options that say where a cluster is and how to connect. Contexts
// are saved in $XDG_CONFIG_HOME/kvctl/contexts.json.
//
// Threading: no shared state.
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
  // The options of one context: value by option name (no dashes). "insecure" has an empty value.
  using Options = std::map<std::string, std::string, std::less<>>;

  std::string current;  // The name of the default context; empty if there is no default.
  std::map<std::string, Options, std::less<>> saved;
};

// Variables looks up environment variables. The two paths below are empty if no home folder is set.
using Variables = std::function<std::optional<std::string>(std::string_view name)>;
[[nodiscard]] std::string ContextsFile(const Variables& environment);
[[nodiscard]] std::string HistoryFile(const Variables& environment);

// The path of the MembersFile of a context. It is in the folder for state, so that the file of the
// contexts may be read-only or edited by hand. Empty if no home folder is set.
[[nodiscard]] std::string MembersFileOfContext(const std::string& contexts_file,
                                               const std::string& history_file,
                                               std::string_view name);

// Reads the saved contexts; a missing file means none. Errors name the file and say what to do.
[[nodiscard]] StatusOr<Contexts> LoadContexts(const std::string& file);

// Replaces the file atomically and durably, and creates missing folders.
[[nodiscard]] Status SaveContexts(const std::string& file, const Contexts& contexts);

}  // namespace kvd::kvctl
