// Parses a cluster file strictly, and reports all errors at once with their positions. Rejects what
// YAML would silently accept (duplicate and unknown keys, `0700`, `yes`, a second document), and
// well-formed keys that contradict each other.
//
// Pure: load.h reads the bytes. Threading: no shared state.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "config/cluster_file.h"
#include "config/diagnostic.h"

namespace kvd::config {

struct ParseResult {
  std::optional<ClusterFile> file;  // Set if and only if there is no error; warnings do not count.
  std::vector<Diagnostic> diagnostics;  // Errors, then warnings, each in order of position.
};

struct ParseOptions {
  // The node joins an existing cluster, so the file may omit nodes. Implied by `cluster.id`.
  bool joins = false;
};

// Parses and validates `text`, which may be arbitrary bytes. Show the diagnostics with Render().
[[nodiscard]] ParseResult Parse(std::string_view text, ParseOptions options = {});

struct ParsedPolicy {
  std::optional<AccessPolicy> policy;  // Adopted. Set if and only if there is no error.
  std::vector<Diagnostic> diagnostics;
};

// Parses what PrintPolicy() prints, as strictly as a cluster file.
[[nodiscard]] ParsedPolicy ParsePolicy(std::string_view text);

// Describes the first text in `policy` that ParsePolicy() would refuse.
[[nodiscard]] std::optional<std::string> WhyMalformed(const AccessPolicy& policy);

}  // namespace kvd::config
