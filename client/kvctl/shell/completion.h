// Completes a command line from the grammar. The scripts of bash, zsh and fish get their candidates
// from `kvctl __complete WORDS...`.
//
// Pure. Threading: no shared state.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace kvd::kvctl {

struct Candidate {
  std::string word;
  std::string text;  // A description, for shells that show one; may be empty.
};

struct ShellCompletion {
  // The possible completions of the last word of the command line, in the order of the help.
  std::vector<Candidate> candidates;

  // `wanted` is the kind of name that the caller must look up and add to the candidates: "KEY",
  // "NODE", "JOB", "CONTEXT", "FILE", or empty for none. For the last word "--node=n1", `typed` is
  // the part before the name ("--node="), and `begun` is the start of the name ("n1").
  std::string_view wanted{};
  std::string typed{};
  std::string begun{};
};

// Completes the last of `words`, which may be empty. `words` excludes the program's name.
[[nodiscard]] ShellCompletion Complete(std::span<const std::string> words);

// The longest common prefix of the candidates. REQUIRES: there is at least one.
[[nodiscard]] std::string SharedBeginning(const std::vector<Candidate>& candidates);

// The completion script for bash, zsh or fish; empty for any other shell.
[[nodiscard]] std::string_view CompletionScript(std::string_view shell);

}  // namespace kvd::kvctl
