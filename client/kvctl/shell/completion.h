// Completes a command line from the grammar. The scripts of bash, zsh and fish get their candidates
// from `kvctl __complete WORDS...`.
//
// Pure. Threading: values.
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
  // The words that begin with the last word, in the order of the help.
  std::vector<Candidate> candidates;

  // What the caller must list itself: "KEY", "NODE", "JOB", "CONTEXT", "FILE", or empty. The last
  // word is `typed`, such as "--node=", followed by `begun`, the beginning of such a name.
  std::string_view wanted{};
  std::string typed{};
  std::string begun{};
};

// `words` follow the program's name; the last one is what is being typed, and may be empty.
[[nodiscard]] ShellCompletion Complete(std::span<const std::string> words);

// The longest common prefix of the candidates. REQUIRES: there is at least one.
[[nodiscard]] std::string SharedBeginning(const std::vector<Candidate>& candidates);

// The completion script for bash, zsh or fish; empty for any other shell.
[[nodiscard]] std::string_view CompletionScript(std::string_view shell);

}  // namespace kvd::kvctl
