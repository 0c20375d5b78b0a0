// A context is a named set of the options that say where a cluster is and how to connect. Contexts
// are saved in $XDG_CONFIG_HOME/kvctl/contexts.json.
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

  std::string current;  // The default context; empty: none.
  std::map<std::string, Options, std::less<>> saved;
};

// The paths of the contexts and of the shell's history; empty if the environment names no home.
using Variables = std::function<std::optional<std::string>(std::string_view name)>;
[[nodiscard]] std::string ContextsFile(const Variables& environment);
[[nodiscard]] std::string HistoryFile(const Variables& environment);

// A missing file means no contexts. Errors name the file and say what to do.
[[nodiscard]] StatusOr<Contexts> LoadContexts(const std::string& file);

// Replaces the file atomically, and creates missing folders.
[[nodiscard]] Status SaveContexts(const std::string& file, const Contexts& contexts);

}  // namespace kvd::kvctl
