// BITFIELD, which treats a string as integers of any width at any offset.

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <vector>

#include "absl/numeric/int128.h"
#include "server/resp/commands/arguments.h"
#include "server/resp/commands/command.h"
#include "server/resp/commands/errors.h"
#include "server/resp/commands/string_value.h"

namespace kvd::resp {
namespace {

struct BitField {
  [[nodiscard]] absl::int128 values() const { return absl::int128(1) << width; }
  [[nodiscard]] absl::int128 min() const { return is_signed ? -(values() >> 1) : 0; }
  [[nodiscard]] absl::int128 max() const { return min() + values() - 1; }
  [[nodiscard]] size_t end() const { return offset + width; }

  [[nodiscard]] int64_t Wrap(absl::int128 number) const {
    return static_cast<int64_t>(((number - min()) & (values() - 1)) + min());
  }

  [[nodiscard]] int64_t Load(std::string_view bytes) const {
    uint64_t bits = 0;
    for (size_t bit = offset; bit < end(); ++bit) {
      const bool is_set = (bytes[bit / 8] & (0x80U >> (bit % 8))) != 0;
      bits = 2 * bits + (is_set ? 1 : 0);
    }
    return Wrap(bits);
  }

  void Store(uint64_t bits, std::string& bytes) const {
    for (size_t bit = end(); bit-- > offset; bits /= 2) {
      const unsigned mask = 0x80U >> (bit % 8);
      char& byte = bytes[bit / 8];
      byte = static_cast<char>(bits % 2 != 0 ? byte | mask : byte & ~mask);
    }
  }

  bool is_signed = false;
  int width = 1;
  size_t offset = 0;
};

enum class OnOverflow : uint8_t { kWrap, kSaturate, kFail };

struct BitFieldStep {
  BitField field;
  std::optional<int64_t> operand = {};  // GET has none.
  bool adds = false;
  OnOverflow on_overflow = OnOverflow::kWrap;
};

BitField ReadBitField(OptionReader& options, Workspace& keys) {
  constexpr int64_t kLastBit = (int64_t{1} << 32U) - 1;
  const std::string_view type = options.Next();
  const std::string_view place = options.Next();
  const bool is_signed = type.starts_with('i');
  const int64_t width =
      is_signed || type.starts_with('u') ? ToInteger(type.substr(1)).value_or(0) : 0;
  if (width < 1 || width > (is_signed ? 64 : 63)) {
    keys.Fail(
        "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but "
        "i64 is.");
    return {};
  }
  const bool is_index = place.starts_with('#');
  const int64_t unit = is_index ? width : 1;
  const int64_t units = ToInteger(place.substr(is_index ? 1 : 0)).value_or(-1);
  if (units < 0 || units > kLastBit / unit) {
    keys.Fail(BadBitOffset().text);
    return {};
  }
  return {is_signed, static_cast<int>(width), static_cast<size_t>(units * unit)};
}

OnOverflow ReadOnOverflow(std::string_view word, Workspace& keys) {
  if (Is(word, "sat")) return OnOverflow::kSaturate;
  if (Is(word, "fail")) return OnOverflow::kFail;
  if (!Is(word, "wrap")) keys.Fail("ERR Invalid OVERFLOW type specified");
  return OnOverflow::kWrap;
}

std::vector<BitFieldStep> ReadBitFieldSteps(const Words& words, Workspace& keys) {
  std::vector<BitFieldStep> steps;
  OnOverflow on_overflow = OnOverflow::kWrap;
  for (OptionReader options(words, 2); options.has_more();) {
    if (options.Take("overflow", 1)) {
      on_overflow = ReadOnOverflow(options.Next(), keys);
    } else if (options.Take("get", 2)) {
      steps.push_back({ReadBitField(options, keys)});
    } else if (const bool adds = options.Take("incrby", 3); adds || options.Take("set", 3)) {
      const BitField field = ReadBitField(options, keys);
      steps.push_back({field, ReadInteger(options.Next(), keys), adds, on_overflow});
    } else {
      options.Finish(keys);
    }
  }
  return steps;
}

Reply RunBitFieldStep(const BitFieldStep& step, StringValue& value) {
  const BitField field{step.field.is_signed, step.field.width, step.field.offset % 8};
  const size_t size = (field.end() + 7) / 8;
  std::string bytes = value.Read(step.field.offset / 8, size);
  bytes.resize(size);
  const int64_t old = field.Load(bytes);
  if (!step.operand) return Reply::Integer(old);
  absl::int128 wanted = *step.operand;
  if (step.adds) {
    wanted += old;
  } else if (!field.is_signed) {
    wanted = static_cast<uint64_t>(*step.operand);
  }
  const absl::int128 nearest = std::clamp(wanted, field.min(), field.max());
  if (nearest != wanted && step.on_overflow == OnOverflow::kFail) return Reply::Null();
  const int64_t stored = field.Wrap(step.on_overflow == OnOverflow::kWrap ? wanted : nearest);
  field.Store(stored, bytes);
  if (stored != old) value.Write(step.field.offset / 8, bytes);
  return Reply::Integer(step.adds ? stored : old);
}

template <bool kMayWrite>
Reply RunBitFields(const Words& words, Workspace& keys) {
  const std::vector<BitFieldStep> steps = ReadBitFieldSteps(words, keys);
  size_t needed = 0;
  for (const BitFieldStep& step : steps) {
    if (step.operand) needed = std::max(needed, (step.field.end() + 7) / 8);
  }
  if (needed > 0 && !kMayWrite)
    return Reply::Error("ERR BITFIELD_RO only supports the GET subcommand");
  StringValue value(words[1], keys);
  if (needed > value.size()) value.Write(needed, "");
  keys.Spend(steps.size() * sizeof(Reply));
  Reply results = Reply::Array();
  for (const BitFieldStep& step : steps) results.items.push_back(RunBitFieldStep(step, value));
  value.Store();
  return results;
}

constexpr std::array kBitFieldCommands = {
    Command{"bitfield", -2, kOneKey, kRewrites, RunBitFields<true>},
    Command{"bitfield_ro", -2, kOneKey, kReads, RunBitFields<false>},
};

}  // namespace

std::span<const Command> BitFieldCommands() {
  return kBitFieldCommands;
}

}  // namespace kvd::resp
