#include "config/section.h"

#include "absl/strings/ascii.h"
#include "config/suggest.h"

namespace kvd::config {
namespace {

std::string_view Describe(KeyKind kind) {
  switch (kind) {
    case KeyKind::kSection:
      return "a map of keys";
    case KeyKind::kList:
      return "a list of maps, each beginning with '-'";
    case KeyKind::kTextList:
      return R"(a list of texts, like ["a", "b"])";
    case KeyKind::kChoiceList:
      return "a list of words, like [read, write]";
    case KeyKind::kNumber:
      return "a number";
    case KeyKind::kBoolean:
      return "true or false";
    case KeyKind::kSize:
      return "a size (examples: 512, 4KiB, 1MiB)";
    case KeyKind::kShare:
      return "a share or a size (examples: 5%, 10GiB)";
    case KeyKind::kDuration:
      return "a duration (examples: 250ms, 5s, 10m, 2h, 7d)";
    case KeyKind::kAddress:
      return "host:port";
    case KeyKind::kText:
    case KeyKind::kChoice:
      return "text";
  }
  return "text";
}

std::string_view Describe(YamlNode::Kind kind) {
  switch (kind) {
    case YamlNode::Kind::kNull:
      return "nothing";
    case YamlNode::Kind::kScalar:
      return "a single value";
    case YamlNode::Kind::kList:
      return "a list";
    case YamlNode::Kind::kMap:
      return "a map";
  }
  return "nothing";
}

// Whether YAML parsers would read the unquoted `text` as a boolean or a number.
bool LooksLikeAnotherType(std::string_view text) {
  constexpr std::array<std::string_view, 8> kBooleans = {"true", "false", "yes", "no",
                                                         "on",   "off",   "y",   "n"};
  const std::string lower = absl::AsciiStrToLower(std::string(text));
  if (std::find(kBooleans.begin(), kBooleans.end(), lower) != kBooleans.end()) return true;
  if (lower.starts_with("0x") || lower.starts_with("0o")) return true;
  return lower.find_first_of("0123456789") != std::string::npos &&
         lower.find_first_not_of("0123456789.+-_e") == std::string::npos;
}

}  // namespace

void Reading::Error(Place place, std::string message, uint32_t length) {
  diagnostics_.push_back({Severity::kError, place.line, place.column, length, std::move(message)});
}

void Reading::Warn(Place place, std::string message) {
  diagnostics_.push_back({Severity::kWarning, place.line, place.column, 0, std::move(message)});
}

std::optional<Place> Reading::NearestPlace(std::string_view path) const {
  while (!path.empty()) {
    const auto it = places_.find(path);
    if (it != places_.end()) return it->second;
    const size_t parent = path.find_last_of(".[");
    path = path.substr(0, parent == std::string_view::npos ? 0 : parent);
  }
  return std::nullopt;
}

Place Reading::PlaceOf(std::string_view path) const {
  return NearestPlace(path).value_or(Place{});
}

bool Reading::Sound(std::string_view path) const {
  const auto place = NearestPlace(path);
  return !place || std::none_of(diagnostics_.begin(), diagnostics_.end(), [&](const auto& each) {
    return each.severity == Severity::kError && Place{each.line, each.column} == *place;
  });
}

Section::Section(Reading& reading, const YamlNode* node, std::string path)
    : reading_(&reading), path_(std::move(path)) {
  if (node == nullptr) return;
  if (node->kind == YamlNode::Kind::kMap) {
    map_ = node;
    ReportDuplicates();
  } else {
    broken_ = true;
    WrongKind(path_, *node, KeyKind::kSection);
  }
}

std::string Section::PathTo(std::string_view key) const {
  return path_.empty() ? std::string(key) : fmt::format("{}.{}", path_, key);
}

const YamlNode* Section::Find(std::string_view key) const {
  return map_ == nullptr ? nullptr : map_->Find(key);
}

const YamlNode* Section::Take(std::string_view key, KeyKind kind,
                              std::vector<std::string> choices) {
  known_.emplace_back(key);
  if (reading_->describing()) {
    reading_->keys_.push_back({.path = PathTo(key), .kind = kind, .choices = std::move(choices)});
    return nullptr;
  }
  const YamlNode* node = Find(key);
  if (node != nullptr) reading_->places_.emplace(PathTo(key), node->place);
  return node;
}

const YamlNode* Section::TakeScalar(std::string_view key, KeyKind kind,
                                    std::vector<std::string> choices) {
  const YamlNode* node = Take(key, kind, std::move(choices));
  if (node == nullptr || node->kind == YamlNode::Kind::kScalar) return node;
  WrongKind(key, *node, kind);
  return nullptr;
}

std::span<const YamlNode> Section::TakeList(std::string_view key, KeyKind kind,
                                            std::vector<std::string> choices) {
  const YamlNode* list = Take(key, kind, std::move(choices));
  if (list == nullptr) return {};
  if (list->kind == YamlNode::Kind::kList) return list->items;
  WrongKind(key, *list, kind);
  return {};
}

void Section::Wrong(const YamlNode& node, std::string message, bool underline) {
  reading_->Error(node.place, std::move(message), underline ? node.length : 0);
}

void Section::WrongKind(std::string_view key, const YamlNode& node, KeyKind kind) {
  const std::string_view found = node.kind == YamlNode::Kind::kList && node.items.empty()
                                     ? "an empty list"
                                     : Describe(node.kind);
  Wrong(node, fmt::format("{} must be {}, but the file has {}", key, Describe(kind), found), true);
}

void Section::NoneOf(std::string_view key, const YamlNode& node,
                     const std::vector<std::string>& names) {
  if (node.kind != YamlNode::Kind::kScalar) {
    Wrong(node, fmt::format("{} takes only {}", key, fmt::join(names, ", ")), true);
    return;
  }
  Wrong(node,
        fmt::format("{} {} is none of {}{}", key, InQuotes(node.text), fmt::join(names, ", "),
                    DidYouMean(node.text, names)),
        true);
}

void Section::ReportDuplicates() {
  std::map<std::string_view, Place> first;
  for (const YamlNode& key : map_->keys) {
    if (key.kind != YamlNode::Kind::kScalar) {
      Wrong(key, "a key must be a word", true);
      continue;
    }
    const auto [it, fresh] = first.try_emplace(key.text, key.place);
    if (fresh) continue;
    Wrong(key, fmt::format("duplicate key {} (first at {}:{})", InQuotes(key.text), it->second.line,
                           it->second.column));
  }
}

std::optional<uint32_t> Section::ReadNumber(std::string_view key, NumberRange range) {
  const auto value = ReadLargeNumber(key, range);
  if (!value) return std::nullopt;
  return static_cast<uint32_t>(*value);
}

std::optional<uint64_t> Section::ReadLargeNumber(std::string_view key, NumberRange range) {
  const YamlNode* node = TakeScalar(key, KeyKind::kNumber);
  if (node == nullptr) return std::nullopt;
  if (node->quoted) {
    Wrong(
        *node,
        fmt::format("{} must be a number; remove the quotes around {}", key, InQuotes(node->text)),
        true);
    return std::nullopt;
  }
  const auto value = ParseNumber(node->text);
  if (!value.ok()) {
    Wrong(*node, fmt::format("{} {}", key, Message(value.status())));
    return std::nullopt;
  }
  if (*value < range.low || *value > range.high) {
    Wrong(*node,
          fmt::format("{} is {}, must be {}..{}", PathTo(key), *value, range.low, range.high));
    return std::nullopt;
  }
  return *value;
}

std::optional<uint64_t> Section::ReadSize(std::string_view key, NumberRange range) {
  const auto value = ReadParsed<uint64_t>(key, KeyKind::kSize, ParseSize);
  if (!value || (*value >= range.low && *value <= range.high)) return value;
  Wrong(*Find(key), fmt::format("{} is {}, must be {}..{}", PathTo(key), FormatSize(*value),
                                FormatSize(range.low), FormatSize(range.high)));
  return std::nullopt;
}

std::optional<Duration> Section::ReadInterval(std::string_view key, DurationRange range) {
  const auto value = ReadParsed<Duration>(key, KeyKind::kDuration, ParseDuration);
  if (!value || (*value >= range.low && *value <= range.high)) return value;
  if (range.or_zero && *value == Duration::zero()) return value;
  Wrong(*Find(key), fmt::format("{} is {}, must be {}{}..{}", PathTo(key), FormatDuration(*value),
                                range.or_zero ? "0 or " : "", FormatDuration(range.low),
                                FormatDuration(range.high)));
  return std::nullopt;
}

std::optional<bool> Section::ReadBoolean(std::string_view key) {
  const YamlNode* node = TakeScalar(key, KeyKind::kBoolean);
  if (node == nullptr) return std::nullopt;
  const std::string& text = node->text;
  if (!node->quoted && (text == "true" || text == "True" || text == "TRUE")) return true;
  if (!node->quoted && (text == "false" || text == "False" || text == "FALSE")) return false;
  Wrong(*node,
        fmt::format("{} must be true or false, without quotes, not {}", key, InQuotes(node->text)));
  return std::nullopt;
}

std::optional<std::string> Section::ReadText(std::string_view key, const TextForm& form) {
  const YamlNode* node = TakeScalar(key, KeyKind::kText);
  if (node == nullptr) return std::nullopt;
  if (!node->quoted && LooksLikeAnotherType(node->text)) {
    Wrong(*node, fmt::format("{} {} is not text to YAML; write it in quotes: \"{}\"", key,
                             InQuotes(node->text), node->text));
    return std::nullopt;
  }
  if (!form.accepts(node->text)) {
    Wrong(*node, fmt::format("{} {} must be {}", key, InQuotes(node->text), form.description));
    return std::nullopt;
  }
  return node->text;
}

Section& Section::Texts(std::string_view key, std::vector<std::string>& out, const TextForm& form) {
  for (const YamlNode& item : TakeList(key, KeyKind::kTextList)) {
    if (item.kind == YamlNode::Kind::kScalar && form.accepts(item.text)) {
      out.push_back(item.text);
    } else {
      Wrong(item, fmt::format("each of {} must be {}", key, form.description), true);
    }
  }
  if (reading_->describing()) LastKey().value = ListText(out, ", ");
  return *this;
}

std::optional<HostPort> Section::ReadAddress(std::string_view key, AddressUse use) {
  auto at = ReadParsed<HostPort>(key, KeyKind::kAddress, HostPort::Parse);
  if (!at || use == AddressUse::kBind) return at;
  if (at->port == 0) {
    Wrong(*Find(key), fmt::format("{} needs a port others can dial, 1..65535", key));
    return std::nullopt;
  }
  if (at->is_wildcard()) {
    Wrong(*Find(key), fmt::format("{} {} cannot be dialled; write the host's own address, and this "
                                  "one under {}listen",
                                  key, at->ToString(), key == "peer_address" ? "peer_" : ""));
    return std::nullopt;
  }
  return at;
}

Section Section::MapOf(std::string_view key) {
  const YamlNode* node = Take(key, KeyKind::kSection);
  if (node != nullptr && node->kind == YamlNode::Kind::kNull) node = nullptr;
  return {*reading_, node, PathTo(key)};
}

std::vector<Section> Section::ItemsOf(std::string_view key) {
  const std::span<const YamlNode> items = TakeList(key, KeyKind::kList);
  std::vector<Section> sections;
  if (reading_->describing()) sections.emplace_back(*reading_, nullptr, PathTo(key) + "[]");
  for (size_t i = 0; i < items.size(); ++i) {
    const std::string path = fmt::format("{}[{}]", PathTo(key), i);
    reading_->places_.emplace(path, items[i].place);
    sections.emplace_back(*reading_, &items[i], path);
  }
  return sections;
}

KnownKey& Section::LastKey() {
  return *std::ranges::find(reading_->keys_, PathTo(known_.back()), &KnownKey::path);
}

void Section::HideDefault() {
  if (reading_->describing()) LastKey().hides_default = true;
}

void Section::Required() {
  if (reading_->describing()) LastKey().required = true;
  const std::string& key = known_.back();
  if (broken_ || Find(key) != nullptr) return;
  if (map_ == nullptr && !reading_->Given(path_)) return;  // The whole section may be left out.
  reading_->Error(map_ != nullptr ? map_->place : reading_->PlaceOf(path_),
                  fmt::format("{} is missing; it is required", PathTo(key)));
}

void Section::Refuse(std::string_view key, std::string_view why) {
  settled_.emplace_back(key);
  if (map_ == nullptr) return;
  for (const YamlNode& each : map_->keys) {
    if (each.text == key) Wrong(each, fmt::format("'{}' {}", key, why), true);
  }
}

void Section::ReportUnknown() {
  if (map_ == nullptr) return;
  for (const YamlNode& key : map_->keys) {
    if (key.kind != YamlNode::Kind::kScalar) continue;
    if (std::find(known_.begin(), known_.end(), key.text) != known_.end()) continue;
    if (std::find(settled_.begin(), settled_.end(), key.text) != settled_.end()) continue;
    const std::string where = path_.empty() ? "at the top level" : "in " + path_;
    Wrong(
        key,
        fmt::format("unknown key {} {}{}", InQuotes(key.text), where, DidYouMean(key.text, known_)),
        true);
  }
}

}  // namespace kvd::config
