// Commands that add to a number, in a string or in a field of a hash.

#include <array>
#include <cmath>
#include <limits>
#include <string>
#include <utility>

#include "server/resp/collections/members.h"
#include "server/resp/commands/command.h"
#include "server/resp/commands/errors.h"
#include "server/resp/commands/string_value.h"

namespace kvd::resp {
namespace {

Reply Overflow() {
  return Reply::Error("ERR increment or decrement would overflow");
}

Reply IntegerSum(int64_t number, int64_t step) {
  int64_t sum = 0;
  return __builtin_add_overflow(number, step, &sum) ? Overflow() : Reply::Integer(sum);
}

Reply FloatSum(long double number, long double step, Workspace& keys) {
  if (!std::isfinite(number + step))
    return Reply::Error("ERR increment would produce NaN or Infinity");
  Reply sum = Reply::Bulk(FormatFloat(number + step));
  keys.Spend(sum.text.size() * sum.text.size());  // Thousands of digits are slow to format.
  return sum;
}

std::string TextOfSum(const Reply& sum) {
  return sum.kind == Reply::Kind::kInteger ? std::to_string(sum.number) : sum.text;
}

// What INCR, DECR, INCRBY or DECRBY adds.
Reply StepIn(const Words& words, Flags sign) {
  const auto count = words.size() == 2 ? 1 : ToInteger(words[2]);
  if (!count) return NotAnInteger();
  if (sign == kAdds) return Reply::Integer(*count);
  if (*count != std::numeric_limits<int64_t>::min()) return Reply::Integer(-*count);
  return Reply::Error("ERR decrement would overflow");
}

template <Flags kSign>
Reply Incr(const Words& words, Workspace& keys) {
  Reply step = StepIn(words, kSign);
  if (step.is_error()) return step;
  const auto number = ToInteger(ReadString(words[1], keys).value_or("0"));
  if (!number) return NotAnInteger();
  Reply sum = IntegerSum(*number, step.number);
  if (!sum.is_error()) keys.PutString(words[1], TextOfSum(sum));
  return sum;
}

Reply IncrByFloat(const Words& words, Workspace& keys) {
  const auto number = ToFloat(ReadString(words[1], keys).value_or("0"));
  const auto step = ToFloat(words[2]);
  if (!number || !step) return NotAFloat();
  Reply sum = FloatSum(*number, *step, keys);
  if (!sum.is_error()) keys.PutString(words[1], TextOfSum(sum));
  return sum;
}

// Replaces the field by what `add` makes of it.
Reply AddToField(const Words& words, Workspace& keys,
                 absl::FunctionRef<Reply(std::string_view)> add) {
  Collection hash = keys.FindCollection(words[1], CollectionType::kHash);
  const std::string_view field = FindMember(hash, words[2]).value_or("0");
  keys.Spend(field.size());
  Reply sum = add(field);
  if (sum.is_error()) return sum;
  PutMember(hash, {words[2], TextOfSum(sum)});
  keys.PutCollection(words[1], std::move(hash));
  return sum;
}

Reply HIncrBy(const Words& words, Workspace& keys) {
  const auto step = ToInteger(words[3]);
  if (!step) return NotAnInteger();
  return AddToField(words, keys, [&](std::string_view field) {
    const auto number = ToInteger(field);
    return number ? IntegerSum(*number, *step) : Reply::Error("ERR hash value is not an integer");
  });
}

Reply HIncrByFloat(const Words& words, Workspace& keys) {
  const auto step = ToFloat(words[3]);
  if (!step) return NotAFloat();
  if (!std::isfinite(*step)) return Reply::Error("ERR value is NaN or Infinity");
  return AddToField(words, keys, [&](std::string_view field) {
    const auto number = ToFloat(field);
    return number ? FloatSum(*number, *step, keys) : Reply::Error("ERR hash value is not a float");
  });
}

constexpr std::array kNumberCommands = {
    Command{"incr", 2, kOneKey, kRewrites | kAdds, Incr<kAdds>},
    Command{"decr", 2, kOneKey, kRewrites | kSubtracts, Incr<kSubtracts>},
    Command{"incrby", 3, kOneKey, kRewrites | kAdds, Incr<kAdds>},
    Command{"decrby", 3, kOneKey, kRewrites | kSubtracts, Incr<kSubtracts>},
    Command{"incrbyfloat", 3, kOneKey, kRewrites, IncrByFloat},
    Command{"hincrby", 4, kOneKey, kAddsElements, HIncrBy},
    Command{"hincrbyfloat", 4, kOneKey, kAddsElements, HIncrByFloat},
};

}  // namespace

std::optional<int64_t> StepOf(const Call& call) {
  const Flags sign = call.flags & (kAdds | kSubtracts);
  if (sign == 0) return std::nullopt;
  const Reply step = StepIn(call.words, sign);
  return step.is_error() ? std::nullopt : std::optional(step.number);
}

std::span<const Command> NumberCommands() {
  return kNumberCommands;
}

}  // namespace kvd::resp
