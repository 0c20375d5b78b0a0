// Lines that are typed on a terminal, with editing, history and completion, by libedit. What is
// typed is echoed on standard error: standard output is for results.
//
// Threading: confined to the main thread. Only one LineReader may exist at a time.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "client/kvctl/shell/completion.h"
#include "common/status.h"

namespace kvd::kvctl {

// What Tab adds to the word `typed`, escaped for the shell. REQUIRES: there are candidates, and
// they begin with `typed`.
[[nodiscard]] std::string TextToInsert(const std::vector<Candidate>& candidates,
                                       const std::string& typed);

// The prompt for the continuation lines of a command. Tab completes nothing in such lines.
inline constexpr std::string_view kNextLinePrompt = "> ";

class LineReader {
 public:
  using Completer = std::function<ShellCompletion(const std::vector<std::string>& words)>;

  struct Options {
    std::string history_file;  // The history's path; only its owner may read it. Empty: not saved.
    Completer complete;
  };

  explicit LineReader(const Options& options);
  ~LineReader();
  LineReader(const LineReader&) = delete;
  LineReader& operator=(const LineReader&) = delete;

  // Returns the next line with its newline, exactly as typed, and adds it to the history. Returns
  // "" at the end of the input, and kCancelled after Ctrl-C.
  [[nodiscard]] StatusOr<std::string> Read(std::string prompt);

  // Discards input that was pasted after the last line. Returns false if there was none.
  static bool DropPasted();

 private:
  class Editor;
  std::unique_ptr<Editor> editor_;
};

}  // namespace kvd::kvctl
