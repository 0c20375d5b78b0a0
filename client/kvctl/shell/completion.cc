#include "client/kvctl/shell/completion.h"

#include <algorithm>

#include "client/kvctl/cli/grammar.h"

namespace kvd::kvctl {
namespace {

// Finds completions. It parses leniently, because a line that is being typed need not be valid yet.
class Completer {
 public:
  ShellCompletion Run(std::span<const std::string> words) {
    if (words.empty()) return {};
    for (const std::string& word : words.first(words.size() - 1)) Read(word);
    const std::string& last = words.back();
    if (awaits_value_ != nullptr) {
      AddChoices(ChoicesOf(*awaits_value_), last);
    } else if (!only_arguments_ && last.starts_with('-')) {
      CompleteOption(last);
    } else {
      CompleteArgument(last);
    }
    return std::move(found_);
  }

 private:
  static std::string_view ChoicesOf(const OptionSpec& option) {
    return option.choices.empty() ? option.value : option.choices;
  }

  [[nodiscard]] std::string_view ChoicesOfArgument() const {
    std::string_view choices = command_->choices;
    for (size_t i = 0; i < arguments_ && choices.find(' ') != std::string_view::npos; ++i) {
      choices.remove_prefix(choices.find(' ') + 1);
    }
    return choices.substr(0, choices.find(' '));
  }

  void Read(const std::string& word) {
    if (awaits_value_ != nullptr) {
      awaits_value_ = nullptr;
    } else if (only_arguments_ || word == "-" || !word.starts_with('-')) {
      ReadArgument(word);
    } else if (word == "--") {
      only_arguments_ = true;
    } else {
      ReadOption(word);
    }
  }

  void ReadArgument(const std::string& word) {
    if (is_named_) {
      ++arguments_;
      return;
    }
    is_named_ = true;
    command_ = FindCommand(word);
  }

  // In a group of short options such as -qo, only the last one can take the next word as value.
  void ReadOption(const std::string& word) {
    const OptionSpec* option =
        word.starts_with("--") ? Find([&](const OptionSpec& o) { return o.name == word.substr(2); })
                               : Find([&](const OptionSpec& o) { return o.letter == word.back(); });
    if (option != nullptr && !option->value.empty()) awaits_value_ = option;
  }

  template <typename Predicate>
  [[nodiscard]] const OptionSpec* Find(Predicate matches) const {
    for (const auto options : Options()) {
      const auto it = std::ranges::find_if(options, matches);
      if (it != options.end()) return &*it;
    }
    return nullptr;
  }

  [[nodiscard]] std::vector<std::span<const OptionSpec>> Options() const {
    if (command_ == nullptr) return {GlobalOptions()};
    return {command_->options, GlobalOptions()};
  }

  // Completes an option's name, or its value if that is in the same word, as in "--output=js".
  void CompleteOption(const std::string& word) {
    const size_t equals = word.find('=');
    if (equals == std::string::npos) return AddOptions(word);
    const OptionSpec* option = Find(
        [&](const OptionSpec& o) { return "--" + std::string(o.name) == word.substr(0, equals); });
    if (option == nullptr) return;
    found_.typed = word.substr(0, equals + 1);
    AddChoices(ChoicesOf(*option), word.substr(equals + 1));
  }

  void CompleteArgument(const std::string& word) {
    if (!is_named_) return AddCommands(word);
    if (command_ == nullptr) return;
    if (arguments_ < command_->max_arguments) return AddChoices(ChoicesOfArgument(), word);
    if (word.empty()) AddOptions(word);  // The command takes no more arguments, only options.
  }

  void AddChoices(std::string_view choices, const std::string& begun) {
    while (!choices.empty()) {
      const size_t end = std::min(choices.find('|'), choices.size());
      const std::string_view choice = choices.substr(0, end);
      choices.remove_prefix(std::min(end + 1, choices.size()));
      if (choice == "COMMAND") {
        AddCommands(begun);
      } else if (choice == "KEY" || choice == "NODE" || choice == "JOB" || choice == "CONTEXT" ||
                 choice == "FILE") {
        found_.wanted = choice;
        found_.begun = begun;
      } else if (std::ranges::none_of(choice, [](char c) { return c >= 'A' && c <= 'Z'; })) {
        Add(std::string(choice), begun, {});
      }
    }
  }

  void AddCommands(const std::string& begun) {
    for (const CommandSpec& command : Commands())
      Add(std::string(command.name), begun, command.text);
  }

  void AddOptions(const std::string& begun) {
    for (const auto options : Options()) {
      for (const OptionSpec& option : options) {
        const auto has_its_name = [&](const OptionSpec& o) { return o.name == option.name; };
        if (Find(has_its_name) == &option) Add("--" + std::string(option.name), begun, option.text);
      }
    }
  }

  void Add(const std::string& word, const std::string& begun, std::string_view text) {
    if (word.starts_with(begun))
      found_.candidates.push_back({found_.typed + word, std::string(text)});
  }

  const CommandSpec* command_ = nullptr;
  bool is_named_ = false;  // A command word was seen, even an unknown one.
  size_t arguments_ = 0;
  const OptionSpec* awaits_value_ = nullptr;
  bool only_arguments_ = false;
  ShellCompletion found_;
};

constexpr std::string_view kBash = R"bash(# bash completion of kvctl

_kvctl() {
  local rest="${COMP_LINE:0:COMP_POINT}" word line i
  local -a words=()
  # Bash separates words at = and : too. What stands together belongs together.
  for ((i = 0; i <= COMP_CWORD; i++)); do
    if ((i == 0)) || [[ "$rest" == [[:space:]]* ]]; then words+=(''); fi
    rest="${rest#"${rest%%[![:space:]]*}"}"
    word="${COMP_WORDS[i]}"
    if ((i == COMP_CWORD)); then word="$rest"; fi
    words[-1]+="$word"
    rest="${rest#"$word"}"
  done
  # And it replaces only what follows the last of them.
  local last="${words[-1]}" kept='' breaks="${COMP_WORDBREAKS//[^=:]/}"
  if [[ -n "$breaks" && "$last" == *["$breaks"]* ]]; then kept="${last%"${last##*["$breaks"]}"}"; fi

  COMPREPLY=()
  while IFS= read -r line; do
    if [[ "$line" == :file ]]; then
      compopt -o filenames 2>/dev/null
      mapfile -t COMPREPLY < <(compgen -f -- "${last#"$kept"}")
      return
    fi
    line="${line%%$'\t'*}"
    COMPREPLY+=("${line#"$kept"}")
  done < <("${words[0]/#\~/$HOME}" __complete "${words[@]:1}" 2>/dev/null)
}

complete -F _kvctl kvctl
)bash";

constexpr std::string_view kZsh = R"zsh(#compdef kvctl
compdef _kvctl kvctl

_kvctl() {
  local line
  local -a lines found
  lines=("${(@f)$(${(Q)words[1]} __complete "${(@Q)words[2,CURRENT-1]}" "$PREFIX" 2>/dev/null)}")
  for line in $lines; do
    if [[ $line == :file ]]; then
      compset -P '--*='
      _files
      return
    fi
    found+=("${${line%%$'\t'*}//:/\\:}:${line#*$'\t'}")
  done
  _describe -V kvctl found
}

# Read by compinit this file is the function itself, and is called for the first time.
if [[ ${funcstack[1]} == _kvctl ]]; then _kvctl "$@"; fi
)zsh";

constexpr std::string_view kFish = R"fish(# fish completion of kvctl

function __kvctl_complete
    set -l words (commandline -opc)
    set -l last (commandline -ct)
    set -l found ($words[1] __complete $words[2..-1] "$last" 2>/dev/null)
    if test "$found[1]" = ':file'
        set -l typed (string match -r -- '^--[^=]*=' "$last")
        string replace -r -- '^' "$typed" (__fish_complete_path (string replace -- "$typed" '' "$last"))
    else
        string join \n -- $found
    end
end

complete -c kvctl -f -a '(__kvctl_complete)'
)fish";

}  // namespace

ShellCompletion Complete(std::span<const std::string> words) {
  return Completer().Run(words);
}

std::string SharedBeginning(const std::vector<Candidate>& candidates) {
  std::string shared = candidates.front().word;
  for (const Candidate& candidate : candidates) {
    const auto differs = std::ranges::mismatch(shared, candidate.word);
    shared.erase(differs.in1, shared.end());
  }
  return shared;
}

std::string_view CompletionScript(std::string_view shell) {
  if (shell == "bash") return kBash;
  if (shell == "zsh") return kZsh;
  if (shell == "fish") return kFish;
  return {};
}

}  // namespace kvd::kvctl
