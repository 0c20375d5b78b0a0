// Lines that are typed on a terminal, with editing, history and completion, by libedit. What is
// typed is echoed on standard error: standard output is for results.
//
// Threading: confined to the main thread, and there is one at a time.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/kvctl/completion.h"

namespace kvd::kvctl {

// The words of a line as a shell would have them: blanks separate, quotes and backslashes do not
// let them. nullopt: a quote is open.
[[nodiscard]] std::optional<std::vector<std::string>> SplitWords(const std::string& line);

// What Tab adds to the word `typed`, escaped for SplitWords(). REQUIRES: there are candidates, and
// they begin with `typed`.
[[nodiscard]] std::string TextToInsert(const std::vector<Candidate>& candidates,
                                       const std::string& typed);

class LineReader {
 public:
  // What could be the last of the words.
  using Completer = std::function<ShellCompletion(const std::vector<std::string>& words)>;

  struct Options {
    std::string prompt;
    std::string history_file;  // Only its owner may read it. Empty: none.
    Completer complete;
  };

  explicit LineReader(const Options& options);
  ~LineReader();
  LineReader(const LineReader&) = delete;
  LineReader& operator=(const LineReader&) = delete;

  // The next line, without its end, which is in the history from then on; nullopt if there is none.
  [[nodiscard]] std::optional<std::string> Read();

 private:
  class Editor;
  std::unique_ptr<Editor> editor_;
};

}  // namespace kvd::kvctl
