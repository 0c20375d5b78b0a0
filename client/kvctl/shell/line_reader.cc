#include "client/kvctl/shell/line_reader.h"

#include <fmt/format.h>
#include <histedit.h>
#include <poll.h>
#include <termios.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>

#include "client/files/file.h"
#include "client/formats/words.h"
#include "client/kvctl/term/interrupt.h"
#include "client/kvctl/term/layout.h"
#include "client/kvctl/term/typed_bytes.h"
#include "common/bytes.h"

namespace kvd::kvctl {
namespace {

constexpr int kHistoryLines = 1000;

bool IsPasted(int within_ms) {
  pollfd in{.fd = STDIN_FILENO, .events = POLLIN, .revents = 0};
  return poll(&in, 1, within_ms) > 0 && in.revents == POLLIN;
}

std::string ListOf(const std::vector<Candidate>& candidates) {
  size_t width = 0;
  for (const Candidate& candidate : candidates) {
    width = std::max(width, DisplayWidth(Visible(candidate.word)));
  }
  std::string list = "\n";
  for (const Candidate& candidate : candidates) {
    const std::string word = Visible(candidate.word);
    const std::string padding(width - DisplayWidth(word), ' ');
    list += fmt::format("{}{}  {}\n", word, padding, Visible(candidate.text));
  }
  return list;
}

}  // namespace

std::string TextToInsert(const std::vector<Candidate>& candidates, const std::string& typed) {
  std::string shared = SharedBeginning(candidates).substr(typed.size());
  while (!IsUtf8(shared)) shared.pop_back();  // The common prefix may end in mid-character.
  const std::string text = formats::EscapeWord(shared);
  return candidates.size() == 1 ? text + ' ' : text;
}

class LineReader::Editor {
 public:
  explicit Editor(Options options)
      : options_(std::move(options)),
        is_utf8_(ChooseCharacterSet()),
        history_(history_init(), history_end),
        editor_(el_init("kvctl", stdin, stderr, stderr), el_end) {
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
    el_set(editor, EL_ADDFN, "kvctl-complete", "Complete what is being typed", &Editor::OnTab);
    el_set(editor, EL_BIND, "^I", "kvctl-complete", nullptr);
    el_set(editor, EL_BIND, "^R", "em-inc-search-prev", nullptr);
    // Ctrl-C discards the line and does not end the shell.
    el_set(editor, EL_SETTY, "-d", "-isig", nullptr);
    el_set(editor, EL_ADDFN, "kvctl-give-up", "Give up the command", &Editor::OnCtrlC);
    el_set(editor, EL_BIND, "^C", "kvctl-give-up", nullptr);
    if (is_utf8_) el_wset(editor, EL_GETCFN, &Editor::ReadCharacter);
  }

  Editor(const Editor&) = delete;
  Editor& operator=(const Editor&) = delete;

  StatusOr<std::string> Read(std::string prompt) {
    prompt_ = std::move(prompt);
    // `kept` restores the terminal's modes if a signal ends the process. libedit's own signal
    // handlers are not used, because they would crash if they ran on one of gRPC's threads.
    const KeptTerminal kept;
    el_resize(editor_.get());
    int length = 0;
    const char* text = el_gets(editor_.get(), &length);
    if (std::exchange(is_given_up_, false)) return MakeStatus(StatusCode::kCancelled, "Ctrl-C");
    if (text == nullptr || length <= 0) return std::string();
    std::string line(text, static_cast<size_t>(length));
    if (line.ends_with('\n')) line.pop_back();
    if (line.find_first_not_of(' ') != std::string::npos) Remember(line);
    return (is_utf8_ ? WithoutStandIns(line) : line) + "\n";
  }

 private:
  // Saves the history at once, because the next command may end the process.
  void Remember(const std::string& line) {
    HistEvent event{};
    history(history_.get(), &event, H_ENTER, line.c_str());
    if (options_.history_file.empty()) return;
    files::MakeFolders(std::filesystem::path(options_.history_file).parent_path()).IgnoreError();
    history(history_.get(), &event, H_SAVE, options_.history_file.c_str());
  }

  static Editor& Of(EditLine* editor) {
    void* self = nullptr;
    el_get(editor, EL_CLIENTDATA, &self);
    return *static_cast<Editor*>(self);
  }

  static char* Prompt(EditLine* editor) { return Of(editor).prompt_.data(); }

  static int ReadCharacter(EditLine* editor, wchar_t* character) {
    const std::optional<wchar_t> typed = Of(editor).characters_.Read();
    *character = typed.value_or(0);
    return typed ? 1 : 0;
  }

  static unsigned char OnCtrlC(EditLine* editor, int /*key*/) {
    Of(editor).is_given_up_ = true;
    std::fputs("^C\n", stderr);
    return CC_NEWLINE;
  }

  static unsigned char InsertTab(EditLine* editor) {
    return el_insertstr(editor, "\t") == 0 ? CC_REFRESH : CC_ERROR;
  }

  static unsigned char OnTab(EditLine* editor, int key) {
    constexpr size_t kMostWords = 1000;
    const LineInfo* line = el_line(editor);
    // Append a dummy character, so that the cursor is always in a word, even after a blank.
    formats::Cursor typed(formats::SourceOf(std::string(line->buffer, line->cursor) + "x"));
    auto command =
        formats::ReadCommand(typed, {.max_words = kMostWords}).value_or(formats::Command{});
    const bool continues = Of(editor).prompt_ == kNextLinePrompt;
    if (continues || command.flaw || command.words.empty()) return InsertTab(editor);
    formats::Words& words = command.words;
    words.back().pop_back();

    const ShellCompletion found = Of(editor).options_.complete(words);
    if (found.wanted == "FILE") return _el_fn_complete(editor, key);
    if (found.candidates.empty()) return IsPasted(/*within_ms=*/0) ? InsertTab(editor) : CC_ERROR;
    const std::string more = TextToInsert(found.candidates, words.back());
    if (more.empty()) {
      std::fputs(ListOf(found.candidates).c_str(), stderr);
      return CC_REDISPLAY;
    }
    return el_insertstr(editor, more.c_str()) == 0 ? CC_REFRESH : CC_ERROR;
  }

  Options options_;
  const bool is_utf8_;
  std::string prompt_;
  bool is_given_up_ = false;
  TypedCharacters characters_;
  const std::unique_ptr<History, decltype(&history_end)> history_;
  const std::unique_ptr<EditLine, decltype(&el_end)> editor_;
};

LineReader::LineReader(const Options& options) : editor_(std::make_unique<Editor>(options)) {}
LineReader::~LineReader() = default;

bool LineReader::DropPasted() {
  bool has_dropped = false;
  while (IsPasted(/*within_ms=*/50) && tcflush(STDIN_FILENO, TCIFLUSH) == 0) has_dropped = true;
  return has_dropped;
}

StatusOr<std::string> LineReader::Read(std::string prompt) {
  return editor_->Read(std::move(prompt));
}

}  // namespace kvd::kvctl
