#include "client/kvctl/line_reader.h"

#include <fmt/format.h>
#include <histedit.h>

#include <algorithm>
#include <clocale>
#include <cstdio>
#include <filesystem>
#include <span>
#include <system_error>

#include "client/kvctl/layout.h"
#include "common/bytes.h"

namespace kvd::kvctl {
namespace {

constexpr int kHistoryLines = 1000;

std::string ListOf(const std::vector<Candidate>& candidates) {
  size_t width = 0;
  for (const Candidate& candidate : candidates) {
    width = std::max(width, DisplayWidth(candidate.word));
  }
  std::string list = "\n";
  for (const Candidate& candidate : candidates) {
    list += fmt::format("{:<{}}  {}\n", Visible(candidate.word), width, Visible(candidate.text));
  }
  return list;
}

}  // namespace

std::optional<std::vector<std::string>> SplitWords(const std::string& line) {
  const std::unique_ptr<Tokenizer, decltype(&tok_end)> tokenizer(tok_init(nullptr), tok_end);
  int count = 0;
  const char** words = nullptr;
  if (tok_str(tokenizer.get(), line.c_str(), &count, &words) != 0) return std::nullopt;
  return std::vector<std::string>(words, words + count);
}

std::string TextToInsert(const std::vector<Candidate>& candidates, const std::string& typed) {
  std::string shared = SharedBeginning(candidates).substr(typed.size());
  while (!IsUtf8(shared)) shared.pop_back();  // The candidates differ within a character.
  std::string text;
  for (const char c : shared) {
    if (c == ' ' || c == '\'' || c == '"' || c == '\\') text += '\\';
    text += c;
  }
  return candidates.size() == 1 ? text + ' ' : text;
}

class LineReader::Editor {
 public:
  explicit Editor(Options options)
      : options_(std::move(options)),
        history_(history_init(), history_end),
        editor_(el_init("kvctl", stdin, stderr, stderr), el_end) {
    std::setlocale(LC_CTYPE, "");
    HistEvent event{};
    history(history_.get(), &event, H_SETSIZE, kHistoryLines);
    history(history_.get(), &event, H_SETUNIQUE, 1);
    if (!options_.history_file.empty()) {
      history(history_.get(), &event, H_LOAD, options_.history_file.c_str());
    }
    EditLine* const editor = editor_.get();
    el_set(editor, EL_CLIENTDATA, this);
    el_set(editor, EL_PROMPT, &Editor::Prompt);
    el_set(editor, EL_HIST, history, history_.get());
    el_set(editor, EL_EDITOR, "emacs");
    el_set(editor, EL_SIGNAL, 1);  // A terminal is left as it was found.
    el_set(editor, EL_ADDFN, "kvctl-complete", "Complete what is being typed", &Editor::OnTab);
    el_set(editor, EL_BIND, "^I", "kvctl-complete", nullptr);
    el_set(editor, EL_BIND, "^R", "em-inc-search-prev", nullptr);
    // Ctrl-C gives up the line, not the shell.
    el_set(editor, EL_SETTY, "-d", "-isig", nullptr);
    el_set(editor, EL_BIND, "^C", "em-kill-line", nullptr);
  }

  Editor(const Editor&) = delete;
  Editor& operator=(const Editor&) = delete;

  std::optional<std::string> Read() {
    int length = 0;
    const char* text = el_gets(editor_.get(), &length);
    if (text == nullptr || length <= 0) return std::nullopt;
    std::string line(text, static_cast<size_t>(length));
    if (line.ends_with('\n')) line.pop_back();
    if (line.find_first_not_of(' ') != std::string::npos) Remember(line);
    return line;
  }

 private:
  // At once: what is typed next may end the process.
  void Remember(const std::string& line) {
    HistEvent event{};
    history(history_.get(), &event, H_ENTER, line.c_str());
    if (options_.history_file.empty()) return;
    std::error_code ignored;
    std::filesystem::create_directories(std::filesystem::path(options_.history_file).parent_path(),
                                        ignored);
    history(history_.get(), &event, H_SAVE, options_.history_file.c_str());
  }

  static Editor& Of(EditLine* editor) {
    void* self = nullptr;
    el_get(editor, EL_CLIENTDATA, &self);
    return *static_cast<Editor*>(self);
  }

  static char* Prompt(EditLine* editor) { return Of(editor).options_.prompt.data(); }

  static unsigned char OnTab(EditLine* editor, int key) {
    const LineInfo* line = el_line(editor);
    const std::string typed(line->buffer, line->cursor);
    // One more character ends the last word, or begins a new one after a blank.
    auto words = SplitWords(typed + "x");
    if (!words || words->empty() || !words->back().ends_with('x')) return CC_ERROR;
    words->back().pop_back();
    const ShellCompletion found = Of(editor).options_.complete(*words);
    if (found.wanted == "FILE") return _el_fn_complete(editor, key);
    if (found.candidates.empty()) return CC_ERROR;
    const std::string more = TextToInsert(found.candidates, words->back());
    if (more.empty()) {
      std::fputs(ListOf(found.candidates).c_str(), stderr);
      return CC_REDISPLAY;
    }
    return el_insertstr(editor, more.c_str()) == 0 ? CC_REFRESH : CC_ERROR;
  }

  Options options_;
  const std::unique_ptr<History, decltype(&history_end)> history_;
  const std::unique_ptr<EditLine, decltype(&el_end)> editor_;
};

LineReader::LineReader(const Options& options) : editor_(std::make_unique<Editor>(options)) {}
LineReader::~LineReader() = default;

std::optional<std::string> LineReader::Read() {
  return editor_->Read();
}

}  // namespace kvd::kvctl
