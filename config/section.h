// Reads one map of the cluster file, key by key. Each call names a key, its member, its type and
// its bounds, so the calling code reads like a schema. A missing key leaves its member unchanged.
// So does an invalid value, which is reported. Reading continues, so that all errors are found at
// once.
//
// Without a document, a Reading only collects the keys that are requested, with the values of their
// members. See KeysOf().
//
// Pure. Threading: confined to the parse it belongs to.
#pragma once

#include <fmt/format.h>
#include <fmt/ranges.h>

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
#include "config/units.h"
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

// How to convert a value from and to the file's syntax. The error messages of `parse` must begin
// with the quoted text.
template <typename T>
struct ValueForm {
  KeyKind kind;
  StatusOr<T> (*parse)(std::string_view text);
  std::string (*format)(const T& value);
};

template <typename T>
using ReadKeys = void (*)(Section& in, T& out);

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

  // Calls `read`, and then reports all keys that it has not read as unknown.
  template <typename T>
  void ReadAll(T& out, ReadKeys<T> read) {
    read(*this, out);
    ReportUnknown();
  }

  // These store the value of `key` in `out`, which may be an optional.
  Section& Number(std::string_view key, auto& out, NumberRange range) {
    return Store(ReadNumber(key, range), out, [](uint64_t n) { return std::to_string(n); });
  }
  Section& LargeNumber(std::string_view key, uint64_t& out, NumberRange range) {
    return Store(ReadLargeNumber(key, range), out, [](uint64_t n) { return std::to_string(n); });
  }
  Section& Size(std::string_view key, auto& out, NumberRange range) {
    return Store(ReadSize(key, range), out, FormatSize);
  }
  Section& Interval(std::string_view key, Duration& out, DurationRange range) {
    return Store(ReadInterval(key, range), out, FormatDuration);
  }
  Section& Boolean(std::string_view key, auto& out) {
    return Store(ReadBoolean(key), out, [](bool value) { return value ? "true" : "false"; });
  }
  Section& Text(std::string_view key, auto& out, const TextForm& form) {
    return Store(ReadText(key, form), out, YamlText);
  }
  Section& Address(std::string_view key, auto& out, AddressUse use) {
    return Store(ReadAddress(key, use), out,
                 [](const auto& at) { return YamlText(at.ToString()); });
  }
  template <typename T>
  Section& Parsed(std::string_view key, auto& out, const ValueForm<T>& form) {
    return Store(ReadParsed(key, form.kind, form.parse), out, form.format);
  }
  template <typename T, size_t N>
  Section& OneOf(std::string_view key, T& out, const std::array<NamedValue<T>, N>& choices);

  // These read lists, which may be empty: of texts, of distinct choices, and of maps.
  Section& Texts(std::string_view key, std::vector<std::string>& out, const TextForm& form);
  template <typename T, size_t N>
  Section& SomeOf(std::string_view key, std::vector<T>& out,
                  const std::array<NamedValue<T>, N>& choices);
  template <typename T>
  Section& Each(std::string_view key, std::vector<T>& out, ReadKeys<T> read) {
    for (Section& item : ItemsOf(key)) item.ReadAll(out.emplace_back(), read);
    return *this;
  }

  // Reads a nested map, which is empty if `key` is omitted or has no value.
  template <typename T>
  Section& Sub(std::string_view key, T& out, ReadKeys<T> read) {
    MapOf(key).ReadAll(out, read);
    return *this;
  }

  // Reports an error if the section is present and lacks the key that was read last.
  void Required();

  // Printed files leave out the key that was read last, as long as it has its default value.
  void HideDefault();

  // If `key` is present, reports an error that consists of the quoted key followed by `why`.
  void Refuse(std::string_view key, std::string_view why);

 private:
  template <typename T>
  Section& Store(std::optional<T> read, auto& out, auto format) {
    if (read) out = *std::move(read);
    const std::optional<T> value = out;
    if (reading_->describing() && value) LastKey().value = format(*value);
    return *this;
  }

  std::optional<uint32_t> ReadNumber(std::string_view key, NumberRange range);
  std::optional<uint64_t> ReadLargeNumber(std::string_view key, NumberRange range);
  std::optional<uint64_t> ReadSize(std::string_view key, NumberRange range);
  std::optional<Duration> ReadInterval(std::string_view key, DurationRange range);
  std::optional<bool> ReadBoolean(std::string_view key);
  std::optional<std::string> ReadText(std::string_view key, const TextForm& form);
  std::optional<HostPort> ReadAddress(std::string_view key, AddressUse use);
  template <typename T>
  std::optional<T> ReadParsed(std::string_view key, KeyKind kind,
                              StatusOr<T> (*parse)(std::string_view text));
  [[nodiscard]] Section MapOf(std::string_view key);
  [[nodiscard]] std::vector<Section> ItemsOf(std::string_view key);

  [[nodiscard]] KnownKey& LastKey();  // REQUIRES: the reading is describing.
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
  void ReportUnknown();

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
std::optional<T> Section::ReadParsed(std::string_view key, KeyKind kind,
                                     StatusOr<T> (*parse)(std::string_view text)) {
  const YamlNode* node = TakeScalar(key, kind);
  if (node == nullptr) return std::nullopt;
  auto value = parse(node->text);
  if (value.ok()) return *std::move(value);
  Wrong(*node, std::string(key) + ": " + Message(value.status()));
  return std::nullopt;
}

template <typename T, size_t N>
Section& Section::OneOf(std::string_view key, T& out, const std::array<NamedValue<T>, N>& choices) {
  const YamlNode* node = TakeScalar(key, KeyKind::kChoice, NamesOf(choices));
  const auto value = node != nullptr ? ByName(choices, node->text) : std::nullopt;
  if (node != nullptr && !value) NoneOf(key, *node, NamesOf(choices));
  return Store(value, out, [&](T choice) { return NameOf(choices, choice); });
}

template <typename T, size_t N>
Section& Section::SomeOf(std::string_view key, std::vector<T>& out,
                         const std::array<NamedValue<T>, N>& choices) {
  for (const YamlNode& item : TakeList(key, KeyKind::kChoiceList, NamesOf(choices))) {
    const bool scalar = item.kind == YamlNode::Kind::kScalar;
    const auto value = scalar ? ByName(choices, item.text) : std::nullopt;
    if (!value) {
      NoneOf(key, item, NamesOf(choices));
    } else if (std::ranges::count(out, *value) > 0) {
      Wrong(item, std::string(key) + " names '" + item.text + "' twice");
    } else {
      out.push_back(*value);
    }
  }
  std::vector<std::string_view> names(out.size());
  std::ranges::transform(out, names.begin(), [&](T choice) { return NameOf(choices, choice); });
  if (reading_->describing()) LastKey().value = fmt::format("[{}]", fmt::join(names, ", "));
  return *this;
}

// The keys that `read` knows, in its order, with their values in `settings`. A section comes before
// its keys. A list of maps stands for one item with default values.
template <typename T>
[[nodiscard]] std::vector<KnownKey> KeysOf(T settings, ReadKeys<T> read) {
  Reading reading(/*describing=*/true);
  Section(reading, nullptr, "").ReadAll(settings, read);
  return reading.TakeKeys();
}

}  // namespace kvd::config
