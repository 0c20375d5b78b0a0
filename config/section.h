// Reads one map of the cluster file, key by key. Each call names a key, its type and its bounds, so
// the calling code reads like a schema. A missing key returns nullopt. An invalid value is reported
// and also returns nullopt. Reading continues, so that all errors are found at once.
//
// Without a document, a Reading only collects the keys that are requested. The JSON Schema is
// tested against that list.
//
// Pure. Threading: confined to the parse it belongs to.
#pragma once

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/clock.h"
#include "config/choices.h"
#include "config/diagnostic.h"
#include "config/host_port.h"
#include "config/schema.h"
#include "config/yaml_tree.h"

namespace kvd::config {

// The state of one pass over a document: the diagnostics, the positions of keys, the known keys.
class Reading {
 public:
  // If `describing` is true, no document is read, and the pass only collects the schema's keys.
  explicit Reading(bool describing = false) : describing_(describing) {}

  // Records an error at `place` that underlines `length` bytes. With 0 no source line is shown.
  void Error(Place place, std::string message, uint32_t length = 0);
  void Warn(Place place, std::string message);

  // Sets Diagnostic::hint of the last error.
  void Hint(std::string_view lines) { diagnostics_.back().hint = lines; }

  // The position of the value at `path` ("nodes[1].zone"), or of its nearest parent in the file.
  [[nodiscard]] Place PlaceOf(std::string_view path) const;
  [[nodiscard]] bool Given(std::string_view path) const { return places_.contains(path); }

  // Whether the value at `path` is valid, meaning that no error was reported at PlaceOf(path). An
  // invalid value is replaced by its default.
  [[nodiscard]] bool Sound(std::string_view path) const;

  [[nodiscard]] bool describing() const { return describing_; }
  [[nodiscard]] std::vector<Diagnostic> TakeDiagnostics() { return std::move(diagnostics_); }
  [[nodiscard]] std::vector<KnownKey> TakeKeys() { return std::move(keys_); }

 private:
  friend class Section;

  [[nodiscard]] std::optional<Place> NearestPlace(std::string_view path) const;

  bool describing_;
  std::vector<Diagnostic> diagnostics_;
  std::map<std::string, Place, std::less<>> places_;
  std::vector<KnownKey> keys_;
};

// A validator for a text value. `description` completes the message "must be ...".
struct TextForm {
  bool (*accepts)(std::string_view text);
  std::string_view description;
};

// Both bounds are inclusive.
struct NumberRange {
  uint64_t low = 0;
  uint64_t high = 0;
};
struct DurationRange {
  Duration low;
  Duration high;
  bool or_zero = false;
};

// Whether an address is for connecting (kDial: needs a port and a reachable host) or listening.
enum class AddressUse : uint8_t { kDial, kBind };

class Section {
 public:
  // Reads the YAML map `node`, which is null if the section is omitted. Reports duplicate keys. If
  // `node` is not a map, reports that, and does not report its required keys as missing.
  Section(Reading& reading, const YamlNode* node, std::string path);

  std::optional<uint32_t> Number(std::string_view key, NumberRange range);
  [[nodiscard]] std::optional<uint64_t> LargeNumber(std::string_view key, uint64_t low,
                                                    uint64_t high);
  std::optional<uint64_t> Size(std::string_view key, NumberRange range);
  std::optional<Duration> Interval(std::string_view key, DurationRange range);
  std::optional<bool> Boolean(std::string_view key);
  std::optional<std::string> Text(std::string_view key, const TextForm& form);
  std::vector<std::string> Texts(std::string_view key, const TextForm& form);
  std::optional<HostPort> Address(std::string_view key, AddressUse use);

  // Reads a value with `parse`, whose error messages must begin with the quoted text.
  template <typename T>
  std::optional<T> Parsed(std::string_view key, KeyKind kind,
                          StatusOr<T> (*parse)(std::string_view text));

  template <typename T, size_t N>
  std::optional<T> OneOf(std::string_view key, const std::array<NamedValue<T>, N>& choices);

  // Reads a list of distinct choices, which may be empty.
  template <typename T, size_t N>
  std::vector<T> SomeOf(std::string_view key, const std::array<NamedValue<T>, N>& choices);

  // Reads a nested map. The result is empty if `key` is omitted or has no value.
  [[nodiscard]] Section Sub(std::string_view key);

  // Reads a list of maps.
  [[nodiscard]] std::vector<Section> Each(std::string_view key);

  // Reports an error if the section is present and lacks `key`. Call after reading the key.
  void Require(std::string_view key);

  // If `key` is present, reports an error that consists of the quoted key followed by `why`.
  void Refuse(std::string_view key, std::string_view why);

  // Accepts an obsolete `key` with any value, and warns about it. There is no warning if the value
  // equals `silent`, which is the value that the sample file of an earlier release contained.
  void Ignore(std::string_view key, std::string_view silent);

  // Reports all keys that were not read as unknown. Call last.
  void End();

 private:
  [[nodiscard]] std::string PathTo(std::string_view key) const;
  const YamlNode* Find(std::string_view key) const;
  const YamlNode* Take(std::string_view key, KeyKind kind, std::vector<std::string> choices = {});
  const YamlNode* TakeScalar(std::string_view key, KeyKind kind,
                             std::vector<std::string> choices = {});
  std::span<const YamlNode> TakeList(std::string_view key, KeyKind kind,
                                     std::vector<std::string> choices = {});
  void Wrong(const YamlNode& node, std::string message, bool underline = false);
  void WrongKind(std::string_view key, const YamlNode& node, KeyKind kind);
  void NoneOf(std::string_view key, const YamlNode& node, const std::vector<std::string>& names);
  void ReportDuplicates();

  Reading* reading_;
  const YamlNode* map_ = nullptr;  // The section's YAML map; null if it is omitted or broken.
  bool broken_ = false;            // The section is in the file, but is not a map.
  std::string path_;
  std::vector<std::string> known_;
  std::vector<std::string> settled_;  // Keys passed to Refuse() or Ignore().
};

template <typename T, size_t N>
std::vector<std::string> NamesOf(const std::array<NamedValue<T>, N>& choices) {
  std::vector<std::string> names;
  names.reserve(N);
  for (const auto& each : choices) names.emplace_back(each.name);
  return names;
}

template <typename T>
std::optional<T> Section::Parsed(std::string_view key, KeyKind kind,
                                 StatusOr<T> (*parse)(std::string_view text)) {
  const YamlNode* node = TakeScalar(key, kind);
  if (node == nullptr) return std::nullopt;
  auto value = parse(node->text);
  if (value.ok()) return *std::move(value);
  Wrong(*node, std::string(key) + ": " + Message(value.status()));
  return std::nullopt;
}

template <typename T, size_t N>
std::optional<T> Section::OneOf(std::string_view key, const std::array<NamedValue<T>, N>& choices) {
  const YamlNode* node = TakeScalar(key, KeyKind::kChoice, NamesOf(choices));
  if (node == nullptr) return std::nullopt;
  auto value = ByName(choices, node->text);
  if (!value) NoneOf(key, *node, NamesOf(choices));
  return value;
}

template <typename T, size_t N>
std::vector<T> Section::SomeOf(std::string_view key, const std::array<NamedValue<T>, N>& choices) {
  std::vector<T> values;
  for (const YamlNode& item : TakeList(key, KeyKind::kChoiceList, NamesOf(choices))) {
    const bool scalar = item.kind == YamlNode::Kind::kScalar;
    const auto value = scalar ? ByName(choices, item.text) : std::nullopt;
    if (!value) {
      NoneOf(key, item, NamesOf(choices));
    } else if (std::find(values.begin(), values.end(), *value) != values.end()) {
      Wrong(item, std::string(key) + " names '" + item.text + "' twice");
    } else {
      values.push_back(*value);
    }
  }
  return values;
}

}  // namespace kvd::config
