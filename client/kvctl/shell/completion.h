// What could come next on a command line: the shells ask `kvctl __complete WORDS...` for it, which
// says it from the grammar.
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
  std::string text;  // What it means, for shells that show it; may be empty.
};

struct ShellCompletion {
  // In the order of the help, all of them beginning as the last word does.
  std::vector<Candidate> candidates;

  // What only somebody else can list: "KEY", "NODE", "JOB", "CONTEXT" or "FILE"; empty: nothing.
  // `typed` stands before whatever that is, and `begun` is what there is of it.
  std::string_view wanted{};
  std::string typed{};
  std::string begun{};
};

// `words` follow the program's name; the last one is what is being typed, and may be empty.
[[nodiscard]] ShellCompletion Complete(std::span<const std::string> words);

// The bytes that all candidates begin with. REQUIRES: there is one.
[[nodiscard]] std::string SharedBeginning(const std::vector<Candidate>& candidates);

// For source or eval, or a file in the shell's own folder; empty if the shell is none of bash, zsh
// and fish.
[[nodiscard]] std::string_view CompletionScript(std::string_view shell);

}  // namespace kvd::kvctl
