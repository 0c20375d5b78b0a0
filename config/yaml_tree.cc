#include "config/yaml_tree.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <yaml-cpp/depthguard.h>
#include <yaml-cpp/eventhandler.h>
#include <yaml-cpp/exceptions.h>
#include <yaml-cpp/parser.h>

#include <algorithm>
#include <sstream>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_replace.h"
#include "common/bytes.h"
#include "config/units.h"

namespace kvd::config {
namespace {

// yaml-cpp counts from 0, and uses -1 for an unknown position.
Place PlaceOf(const YAML::Mark& mark) {
  if (mark.line < 0 || mark.column < 0) return {};
  return {static_cast<uint32_t>(mark.line) + 1, static_cast<uint32_t>(mark.column) + 1};
}

Diagnostic Error(Place place, uint32_t length, std::string message) {
  return {Severity::kError, place.line, place.column, length, std::move(message)};
}

// Builds the tree from the parser's events rather than from YAML::Node, which resolves aliases,
// forgets how a scalar was quoted, and lets the first of two equal keys win.
class TreeBuilder : public YAML::EventHandler {
 public:
  void OnDocumentStart(const YAML::Mark& mark) override {
    if (++documents_ < 2) return;
    Refuse(mark, "a second document begins here; a cluster file is exactly one");
  }
  void OnDocumentEnd() override {}

  void OnNull(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    RefuseAnchor(mark, anchor);
    Add(NodeAt(mark, YamlNode::Kind::kNull));
  }

  void OnAlias(const YAML::Mark& mark, YAML::anchor_t /*anchor*/) override {
    Refuse(mark, "aliases are not supported; put what nodes share under 'defaults'");
    Add(NodeAt(mark, YamlNode::Kind::kNull));
  }

  void OnScalar(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                const std::string& value) override {
    RefuseAnchor(mark, anchor);
    RefuseTag(mark, tag);
    YamlNode node = NodeAt(mark, YamlNode::Kind::kScalar);
    node.text = value;
    node.quoted = tag == "!";
    node.length = static_cast<uint32_t>(value.size()) + (node.quoted ? 2 : 0);
    Add(std::move(node));
  }

  void OnSequenceStart(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                       YAML::EmitterStyle::value /*style*/) override {
    Open(mark, tag, anchor, YamlNode::Kind::kList);
  }
  void OnSequenceEnd() override { Close(); }

  void OnMapStart(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                  YAML::EmitterStyle::value /*style*/) override {
    Open(mark, tag, anchor, YamlNode::Kind::kMap);
  }
  void OnMapEnd() override { Close(); }

  [[nodiscard]] YamlTree Take() && {
    if (!errors_.empty()) return {std::nullopt, std::move(errors_)};
    if (!root_) root_.emplace();
    return {std::move(root_), {}};
  }

 private:
  static YamlNode NodeAt(const YAML::Mark& mark, YamlNode::Kind kind) {
    YamlNode node;
    node.kind = kind;
    node.place = PlaceOf(mark);
    return node;
  }

  void Refuse(const YAML::Mark& mark, std::string why) {
    errors_.push_back(Error(PlaceOf(mark), 1, std::move(why)));
  }

  void RefuseAnchor(const YAML::Mark& mark, YAML::anchor_t anchor) {
    if (anchor == 0) return;
    Refuse(mark, "anchors are not supported; put what nodes share under 'defaults'");
  }

  // The parser marks untagged plain scalars "?" and quoted ones "!".
  void RefuseTag(const YAML::Mark& mark, const std::string& tag) {
    if (tag.empty() || tag == "?" || tag == "!") return;
    Refuse(mark, fmt::format("YAML tags such as {} are not supported", InQuotes(tag)));
  }

  void Open(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
            YamlNode::Kind kind) {
    RefuseAnchor(mark, anchor);
    RefuseTag(mark, tag);
    open_.push_back(NodeAt(mark, kind));
  }

  void Close() {
    YamlNode done = std::move(open_.back());
    open_.pop_back();
    Add(std::move(done));
  }

  void Add(YamlNode node) {
    if (open_.empty()) {
      if (!root_) root_ = std::move(node);
      return;
    }
    YamlNode& parent = open_.back();
    const bool is_key =
        parent.kind == YamlNode::Kind::kMap && parent.keys.size() == parent.items.size();
    // The parser reports a missing value at the next token, so use the position of its key.
    const bool is_missing = !is_key && node.kind == YamlNode::Kind::kNull;
    if (is_missing && parent.kind == YamlNode::Kind::kMap) node.place = parent.keys.back().place;
    (is_key ? parent.keys : parent.items).push_back(std::move(node));
  }

  int documents_ = 0;
  std::vector<YamlNode> open_;  // The unfinished maps and lists, outermost first.
  std::optional<YamlNode> root_;
  std::vector<Diagnostic> errors_;
};

// Checks the characters of one line. A JSON document (`is_json`) may be indented with tabs.
std::optional<Diagnostic> CheckLine(std::string_view line, uint32_t number, bool is_json) {
  const size_t indent = line.find_first_not_of(" \t");
  const size_t tab = line.substr(0, indent).find('\t');
  const bool blank = indent == std::string_view::npos || line[indent] == '#';
  if (tab != std::string_view::npos && !blank && !is_json) {
    return Error({number, static_cast<uint32_t>(tab) + 1}, 1,
                 "a tab is used for indentation; use spaces");
  }
  for (size_t i = 0; i < line.size(); ++i) {
    const auto c = static_cast<uint8_t>(line[i]);
    if ((c >= 0x20 && c != 0x7f) || c == '\t') continue;
    if (c == 0) {
      return Error({number, static_cast<uint32_t>(i) + 1}, 1,
                   "a NUL character, as in UTF-32, or in UTF-16 without a byte order mark; save "
                   "the file as UTF-8");
    }
    return Error({number, static_cast<uint32_t>(i) + 1}, 1,
                 fmt::format("control character 0x{:02x}; this does not look like a text file", c));
  }
  if (!IsUtf8(line)) {
    return Error({number, 1}, 1, "this line is not UTF-8; save the file as UTF-8");
  }
  return std::nullopt;
}

// Returns only the first error, because a wrong encoding or indentation affects every line.
std::optional<Diagnostic> CheckText(std::string_view text) {
  if (text.size() > kMaxFileBytes) {
    return Error({}, 0,
                 fmt::format("the file has {} bytes, the limit is {}; is it a cluster file?",
                             text.size(), FormatSize(kMaxFileBytes)));
  }
  const size_t begin = text.find_first_not_of(" \t\r\n");
  const bool is_json =
      begin != std::string_view::npos && (text[begin] == '{' || text[begin] == '[');
  uint32_t number = 0;
  for (const std::string_view line : LinesOf(text)) {
    if (auto error = CheckLine(line, ++number, is_json)) return error;
  }
  return std::nullopt;
}

// Explains a syntax error, with specific messages for the usual slips.
Diagnostic WhyNoYaml(std::string_view text, const YAML::Exception& error) {
  const Place at = PlaceOf(error.mark);
  for (uint32_t number = 1; number <= at.line; ++number) {
    const std::string_view line = text.substr(0, text.find('\n'));
    if (line.starts_with("```")) {
      return Error({number, 1}, 3, "``` is no YAML; remove this line, and the one at the end");
    }
    // The parser may report the error one line after the no-break space.
    const std::string_view near = number + 1 < at.line ? "" : line;
    if (const size_t space = near.find("\u00a0"); space != std::string_view::npos) {
      return Error({number, static_cast<uint32_t>(space) + 1}, 1,
                   "this space is a no-break space; replace it by an ordinary one");
    }
    const size_t dollar = at.column - size_t{2};  // The parser stops at the brace.
    if (number == at.line && dollar < line.size() && line.substr(dollar).starts_with("${")) {
      return Error({number, at.column - 1}, 2,
                   "within { } or [ ], a value with ${node} needs quotes, as in \"/srv/${node}\"");
    }
    text.remove_prefix(std::min(text.size(), line.size() + 1));
  }
  return Error(at, 1, "not valid YAML: " + error.msg);
}

}  // namespace

const YamlNode* YamlNode::Find(std::string_view key) const {
  const auto found = std::ranges::find(keys, key, &YamlNode::text);
  return found == keys.end() ? nullptr : &items[static_cast<size_t>(found - keys.begin())];
}

YamlTree ReadYaml(std::string_view text) {
  if (text.starts_with("\xef\xbb\xbf")) text.remove_prefix(3);
  if (auto error = CheckText(text)) return {std::nullopt, {*std::move(error)}};
  TreeBuilder builder;
  try {
    std::istringstream in{std::string(text)};
    YAML::Parser parser(in);
    if (parser.HandleNextDocument(builder)) parser.HandleNextDocument(builder);
  } catch (const YAML::DeepRecursion& e) {
    return {std::nullopt,
            {Error(PlaceOf(e.mark), 1, "this nests too deep; is a bracket not closed?")}};
  } catch (const YAML::Exception& e) {
    return {std::nullopt, {WhyNoYaml(text, e)}};
  }
  return std::move(builder).Take();
}

std::string YamlText(std::string_view text) {
  // YAML has the escapes of C, except for \'. The emitter of yaml-cpp would change the text: it
  // replaces noncharacters such as U+FFFF, and writes DEL unescaped, which ReadYaml() refuses.
  const std::string escaped = absl::Utf8SafeCHexEscape(std::string(text));
  return fmt::format("\"{}\"", absl::StrReplaceAll(escaped, {{"\\'", "'"}}));
}

std::string ListText(const std::vector<std::string>& texts, std::string_view separator) {
  std::vector<std::string> quoted;
  quoted.reserve(texts.size());
  for (const std::string& text : texts) quoted.push_back(YamlText(text));
  return fmt::format("[{}]", fmt::join(quoted, separator));
}

}  // namespace kvd::config
