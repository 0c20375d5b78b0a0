// Commands on the bits of a string. Bit 0 is the highest bit of the first byte.

#include <algorithm>
#include <array>
#include <bit>
#include <functional>
#include <string>
#include <utility>

#include "server/resp/commands/command.h"
#include "server/resp/commands/errors.h"

namespace kvd::resp {
namespace {

uint8_t MaskOf(size_t bit) {
  return 0x80U >> (bit % 8);
}

bool IsSet(std::string_view value, size_t bit) {
  return bit / 8 < value.size() && (value[bit / 8] & MaskOf(bit)) != 0;
}

std::string_view BitsOf(std::string_view key, Workspace& keys) {
  const std::string* value = keys.FindString(key);
  return value != nullptr ? *value : std::string_view();
}

std::optional<size_t> ToOffset(std::string_view word) {
  const auto offset = ToInteger(word);
  if (!offset || *offset < 0 || *offset >= int64_t{1} << 32U) return std::nullopt;
  return *offset;
}

Reply GetBit(const Words& words, Workspace& keys) {
  const auto bit = ToOffset(words[2]);
  return bit ? Reply::Integer(IsSet(BitsOf(words[1], keys), *bit)) : BadBitOffset();
}

Reply SetBit(const Words& words, Workspace& keys) {
  const auto bit = ToOffset(words[2]);
  if (!bit) return BadBitOffset();
  if (words[3] != "0" && words[3] != "1") {
    return Reply::Error("ERR bit is not an integer or out of range");
  }
  std::string value(BitsOf(words[1], keys));
  if (!keys.Fits(*bit / 8 + 1)) return {};
  const bool was_set = IsSet(value, *bit);
  value.resize(std::max(value.size(), *bit / 8 + 1));
  char& byte = value[*bit / 8];
  if (was_set != (words[3] == "1")) byte = static_cast<char>(byte ^ MaskOf(*bit));
  keys.PutString(words[1], std::move(value));
  return Reply::Integer(was_set);
}

struct BitRange {
  size_t begin = 0;
  size_t end = 0;
};

// Reads "[start [end [BYTE | BIT]]]" for a value of `bytes`.
std::variant<BitRange, Reply> ReadBitRange(std::span<const std::string> words, int64_t bytes) {
  if (words.size() > 3) return SyntaxError();
  const auto start = words.empty() ? 0 : ToInteger(words[0]);
  const auto end = words.size() < 2 ? -1 : ToInteger(words[1]);
  if (!start || !end) return NotAnInteger();
  const bool in_bits = words.size() == 3 && Is(words[2], "bit");
  if (words.size() == 3 && !in_bits && !Is(words[2], "byte")) return SyntaxError();
  const auto [first, count] = Slice(*start, *end, in_bits ? 8 * bytes : bytes);
  const size_t unit = in_bits ? 1 : 8;
  return BitRange{first * unit, (first + count) * unit};
}

// The bits of the byte at `index` that are in `range`.
uint8_t MaskWithin(const BitRange& range, size_t index) {
  const size_t before = range.begin - std::min(range.begin, 8 * index);
  const size_t behind = 8 * (index + 1) - std::min(range.end, 8 * (index + 1));
  return static_cast<uint8_t>((0xffU >> before) & (0xffU << behind));
}

Reply BitCount(const Words& words, Workspace& keys) {
  if (words.size() == 3) return SyntaxError();
  const std::string_view value = BitsOf(words[1], keys);
  const auto read = ReadBitRange(std::span(words).subspan(2), std::ssize(value));
  if (const auto* error = std::get_if<Reply>(&read)) return *error;
  const auto& range = std::get<BitRange>(read);
  int64_t count = 0;
  for (size_t index = range.begin / 8; 8 * index < range.end; ++index) {
    count += std::popcount(static_cast<uint8_t>(value[index] & MaskWithin(range, index)));
  }
  return Reply::Integer(count);
}

Reply BitPos(const Words& words, Workspace& keys) {
  if (words[2] != "0" && words[2] != "1")
    return Reply::Error("ERR The bit argument must be 1 or 0.");
  const bool seeks_one = words[2] == "1";
  const std::string_view value = BitsOf(words[1], keys);
  const auto read = ReadBitRange(std::span(words).subspan(3), std::ssize(value));
  if (const auto* error = std::get_if<Reply>(&read)) return *error;
  if (!keys.Exists(words[1])) return Reply::Integer(seeks_one ? -1 : 0);
  const auto& range = std::get<BitRange>(read);
  for (size_t index = range.begin / 8; 8 * index < range.end; ++index) {
    const auto found =
        static_cast<uint8_t>((seeks_one ? value[index] : ~value[index]) & MaskWithin(range, index));
    if (found != 0) return Reply::Integer(8 * index + std::countl_zero(found));
  }
  // Without an end, a value counts as followed by zeros.
  const bool goes_on = !seeks_one && words.size() < 5 && range.begin < range.end;
  return goes_on ? Reply::Integer(range.end) : Reply::Integer(-1);
}

template <typename Operation>
std::string Combine(std::span<const std::string> sources, Workspace& keys) {
  std::string result(BitsOf(sources.front(), keys));
  for (const std::string& source : sources.subspan(1)) {
    std::string value(BitsOf(source, keys));
    const size_t size = std::max(result.size(), value.size());
    keys.Spend(size);
    if (keys.has_failed()) break;
    result.resize(size);
    value.resize(size);
    std::ranges::transform(result, value, result.begin(), Operation());
  }
  return result;
}

Reply BitOp(const Words& words, Workspace& keys) {
  const auto sources = std::span(words).subspan(3);
  std::string result;
  if (Is(words[1], "and")) {
    result = Combine<std::bit_and<char>>(sources, keys);
  } else if (Is(words[1], "or")) {
    result = Combine<std::bit_or<char>>(sources, keys);
  } else if (Is(words[1], "xor")) {
    result = Combine<std::bit_xor<char>>(sources, keys);
  } else if (!Is(words[1], "not")) {
    return SyntaxError();
  } else if (sources.size() != 1) {
    return Reply::Error("ERR BITOP NOT must be called with a single source key.");
  } else {
    result = BitsOf(sources.front(), keys);
    std::ranges::transform(result, result.begin(), std::bit_not<char>());
  }
  const size_t size = result.size();
  size == 0 ? keys.Erase(words[2]) : keys.PutString(words[2], std::move(result), Expiry());
  return Reply::Integer(size);
}

constexpr std::array kBitCommands = {
    Command{"getbit", 3, kOneKey, kReads, GetBit},
    Command{"setbit", 4, kOneKey, kRewrites, SetBit},
    Command{"bitcount", -2, kOneKey, kReads, BitCount},
    Command{"bitpos", -3, kOneKey, kReads, BitPos},
    Command{"bitop", -4, {2, -1}, kRewrites, BitOp},
};

}  // namespace

std::span<const Command> BitCommands() {
  return kBitCommands;
}

}  // namespace kvd::resp
