// Commands on the bits of a string. Bit 0 is the highest bit of the first byte.

#include <algorithm>
#include <array>
#include <bit>
#include <functional>
#include <string>

#include "server/resp/commands/command.h"
#include "server/resp/commands/errors.h"
#include "server/resp/commands/string_value.h"

namespace kvd::resp {
namespace {

uint8_t MaskOf(size_t bit) {
  return 0x80U >> (bit % 8);
}

// 0 behind the string's end.
char ByteWith(size_t bit, const StringValue& value) {
  const std::string byte = value.Read(bit / 8, 1);
  return byte.empty() ? '\0' : byte.front();
}

std::optional<size_t> ToOffset(std::string_view word) {
  const auto offset = ToInteger(word);
  if (!offset || *offset < 0 || *offset >= int64_t{1} << 32U) return std::nullopt;
  return *offset;
}

Reply GetBit(const Words& words, Workspace& keys) {
  const auto bit = ToOffset(words[2]);
  if (!bit) return BadBitOffset();
  return Reply::Integer((ByteWith(*bit, StringValue(words[1], keys)) & MaskOf(*bit)) != 0);
}

Reply SetBit(const Words& words, Workspace& keys) {
  const auto bit = ToOffset(words[2]);
  if (!bit) return BadBitOffset();
  if (words[3] != "0" && words[3] != "1") {
    return Reply::Error("ERR bit is not an integer or out of range");
  }
  StringValue value(words[1], keys);
  char byte = ByteWith(*bit, value);
  const bool was_set = (byte & MaskOf(*bit)) != 0;
  if (was_set != (words[3] == "1")) byte = static_cast<char>(byte ^ MaskOf(*bit));
  value.Write(*bit / 8, {&byte, 1});
  value.Store();
  return Reply::Integer(was_set);
}

struct BitRange {
  [[nodiscard]] std::string BytesIn(const StringValue& value) const {
    return value.Read(begin / 8, (end + 7) / 8 - begin / 8);
  }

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
  const StringValue value(words[1], keys);
  const auto read = ReadBitRange(std::span(words).subspan(2), std::ssize(value));
  if (const auto* error = std::get_if<Reply>(&read)) return *error;
  const auto& range = std::get<BitRange>(read);
  int64_t count = 0;
  for (size_t index = range.begin / 8; const char byte : range.BytesIn(value)) {
    count += std::popcount(static_cast<uint8_t>(byte & MaskWithin(range, index++)));
  }
  return Reply::Integer(count);
}

Reply BitPos(const Words& words, Workspace& keys) {
  if (words[2] != "0" && words[2] != "1")
    return Reply::Error("ERR The bit argument must be 1 or 0.");
  const bool seeks_one = words[2] == "1";
  const StringValue value(words[1], keys);
  const auto read = ReadBitRange(std::span(words).subspan(3), std::ssize(value));
  if (const auto* error = std::get_if<Reply>(&read)) return *error;
  if (!keys.Exists(words[1])) return Reply::Integer(seeks_one ? -1 : 0);
  const auto& range = std::get<BitRange>(read);
  for (size_t index = range.begin / 8; const char byte : range.BytesIn(value)) {
    const auto found = static_cast<uint8_t>((seeks_one ? byte : ~byte) & MaskWithin(range, index));
    if (found != 0) return Reply::Integer(8 * index + std::countl_zero(found));
    ++index;
  }
  // Without an end, a value counts as followed by zeros.
  const bool goes_on = !seeks_one && words.size() < 5 && range.begin < range.end;
  return goes_on ? Reply::Integer(range.end) : Reply::Integer(-1);
}

template <typename Operation>
std::string Combine(std::span<const std::string> sources, Workspace& keys) {
  std::string result = StringValue(sources.front(), keys).Read();
  for (const std::string& source : sources.subspan(1)) {
    std::string value = StringValue(source, keys).Read();
    const size_t size = std::max(result.size(), value.size());
    keys.Spend(size - value.size());  // Reading it has counted the rest.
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
    result = StringValue(sources.front(), keys).Read();
    std::ranges::transform(result, result.begin(), std::bit_not<char>());
  }
  result.empty() ? keys.Erase(words[2]) : keys.PutString(words[2], result, Expiry());
  return Reply::Integer(result.size());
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
