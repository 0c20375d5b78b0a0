#include "server/partition/command.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/bytes.h"
#include "common/check.h"
#include "common/hash.h"
#include "server/partition/append.h"

namespace kvd::partition {
namespace {

constexpr uint8_t kFormatWithoutPurpose = 1;
constexpr uint8_t kFormatWithPurpose = 2;
constexpr uint8_t kFormatWithTime = 3;
// The type tag of an encoded mutation. The first three encode writes with KeyWrite::is_plain.
enum Kind : uint8_t {
  kPut = 1,
  kDelete = 2,
  kIncrement = 3,
  kBatch = 4,
  kKeyWrite = 5,
  kPhase = 6
};

using Action = KeyWrite::Action;

Kind KindOf(const KeyWrite& write) {
  if (!write.is_plain) return kKeyWrite;
  if (write.action == Action::kIncrement) return kIncrement;
  return write.action == Action::kPut ? kPut : kDelete;
}

Status Damaged() {
  return MakeStatus(StatusCode::kDataLoss, "log entry: fields are missing or too many");
}

Status TooNew(std::string_view what, uint8_t found, uint8_t known) {
  return MakeStatus(StatusCode::kFailedPrecondition,
                    fmt::format("log entry has {} {}, this kvd knows up to {}; run a newer kvd",
                                what, found, known));
}

class Encoder {
 public:
  std::string Encode(const Command& command) {
    const bool has_purpose = command.purpose.what != 0;
    KVD_CHECK(command.id || !has_purpose, "a purpose is one of a request id");
    size_t bytes = 96;  // Enough for most heads.
    for (const KeyWrite& write : command.mutation.writes) bytes += 32 + write.bytes();
    out_.Reserve(bytes);
    if (command.now != 0) out_.Integers(kFormatWithTime, command.now);
    out_.U8(has_purpose ? kFormatWithPurpose : kFormatWithoutPurpose).U8(command.id ? 1 : 0);
    if (command.id) {
      out_.Integers(command.id->client, command.id->sequence, command.id->done_below,
                    command.id->base);
    }
    if (has_purpose) out_.U32(command.purpose.what).U32(command.purpose.who);
    if (command.phase) EncodePhase(*command.phase, out_.U8(kPhase));
    const Mutation& mutation = command.mutation;
    if (mutation.is_batch) out_.U8(kBatch).U32(static_cast<uint32_t>(mutation.writes.size()));
    for (const KeyWrite& write : mutation.writes) {
      out_.U8(KindOf(write));
      write.is_plain ? WritePlain(write) : WriteFull(write);
    }
    return out_.Take();
  }

 private:
  void WritePlain(const KeyWrite& write) {
    if (write.action != Action::kIncrement) Condition(write.if_version);
    out_.String(write.key);
    WriteOperand(write);
  }

  void WriteFull(const KeyWrite& write) {
    out_.U8(static_cast<uint8_t>(write.action)).String(write.key);
    if (write.action == Action::kExpire) return;
    out_.U8(static_cast<uint8_t>(write.lifetime.kind)).U64(write.lifetime.ms);
    Condition(write.if_version);
    out_.U8(write.if_value ? 1 : 0);
    if (write.if_value) out_.String(*write.if_value);
    out_.U8(write.if_exists.has_value() ? 1 : 0);
    if (write.if_exists.has_value()) out_.U8(*write.if_exists ? 1 : 0);
    out_.U8(static_cast<uint8_t>(write.if_expiry));
    WriteOperand(write);
  }

  void WriteOperand(const KeyWrite& write) {
    if (write.traits().has_value) out_.String(write.value);
    if (write.action == Action::kIncrement) out_.U64(static_cast<uint64_t>(write.by));
  }

  void Condition(const std::optional<Version>& if_version) {
    out_.U8(if_version ? 1 : 0);
    if (if_version) out_.U64(*if_version);
  }

  ByteWriter out_;
};

class Decoder {
 public:
  explicit Decoder(std::string_view payload) : in_(payload) {}

  StatusOr<Command> Decode() {
    Command command;
    uint8_t format = in_.U8().value_or(0);
    if (format > kFormatWithTime) return TooNew("format", format, kFormatWithTime);
    if (format == kFormatWithTime) {
      command.now = Time();
      canonical_ = canonical_ && command.now != 0;
      format = in_.U8().value_or(0);
    }
    if (format != kFormatWithoutPurpose && format != kFormatWithPurpose) return Damaged();
    if (Flag()) command.id = Id();
    if (format != kFormatWithoutPurpose) {
      command.purpose = {.what = in_.U32().value_or(0), .who = in_.U32().value_or(0)};
      canonical_ = canonical_ && command.id && command.purpose.what != 0;
    }
    uint8_t kind = in_.U8().value_or(0);
    if (kind == kPhase) {
      command.phase = DecodePhase(in_);
      kind = in_.U8().value_or(0);
      if (!command.phase || kind != kBatch) return Damaged();
    }
    KVD_RETURN_IF_ERROR(Read(kind, command.mutation));
    if (!in_.exhausted() || !canonical_) return Damaged();
    return command;
  }

 private:
  RequestId Id() {
    RequestId id;
    id.client = in_.U64().value_or(0);
    id.sequence = in_.U64().value_or(0);
    id.done_below = in_.U64().value_or(0);
    id.base = in_.U64().value_or(0);
    return id;
  }

  // Decodes directly into `mutation` to avoid copies, as every replica does this for every write. A
  // batch's encoded count may be corrupt, so memory is allocated only for writes that are present.
  Status Read(uint8_t kind, Mutation& mutation) {
    mutation.is_batch = kind == kBatch;
    if (!mutation.is_batch) return Read(kind, mutation.writes.emplace_back());
    const uint32_t count = in_.U32().value_or(0);
    for (uint32_t i = 0; i < count; ++i) {
      const uint8_t item = in_.U8().value_or(0);
      if (item == kIncrement) return Damaged();
      KVD_RETURN_IF_ERROR(Read(item, mutation.writes.emplace_back()));
    }
    return OkStatus();
  }

  Status Read(uint8_t kind, KeyWrite& write) {
    if (kind > kPhase) return TooNew("kind", kind, kPhase);
    if (kind == kKeyWrite) return ReadFull(write);
    if (kind < kPut || kind > kIncrement) return Damaged();
    write.is_plain = true;
    if (kind != kPut) write.action = kind == kDelete ? Action::kDelete : Action::kIncrement;
    if (kind != kIncrement) write.if_version = Condition();
    write.key = String();
    ReadOperand(write);
    return OkStatus();
  }

  Status ReadFull(KeyWrite& write) {
    KVD_ASSIGN_OR_RETURN(write.action, UpTo("action", static_cast<Action>(kActions.size() - 1)));
    write.key = String();
    if (write.action == Action::kExpire) return OkStatus();
    KVD_ASSIGN_OR_RETURN(write.lifetime.kind, UpTo("lifetime", Lifetime::Kind::kTtlIfNew));
    write.lifetime.ms = Time();
    write.if_version = Condition();
    if (Flag()) write.if_value = String();
    if (Flag()) write.if_exists = Flag();
    KVD_ASSIGN_OR_RETURN(write.if_expiry, UpTo("condition", KeyWrite::IfExpiry::kAfter));
    if (write.is_patch() && !write.if_version) return Damaged();
    ReadOperand(write);
    return write.is_append() && EventsOf(write).empty() ? Damaged() : OkStatus();
  }

  void ReadOperand(KeyWrite& write) {
    if (write.traits().has_value) write.value = String();
    if (write.action == Action::kIncrement) write.by = static_cast<int64_t>(in_.U64().value_or(0));
  }

  template <typename Enum>
  StatusOr<Enum> UpTo(std::string_view what, Enum last) {
    const uint8_t found = in_.U8().value_or(0);
    if (found > static_cast<uint8_t>(last)) return TooNew(what, found, static_cast<uint8_t>(last));
    return static_cast<Enum>(found);
  }

  UnixMillis Time() {
    const UnixMillis time = in_.U64().value_or(0);
    canonical_ = canonical_ && time <= kLatestTime;
    return time;
  }

  std::optional<Version> Condition() {
    if (!Flag()) return std::nullopt;
    return in_.U64().value_or(0);
  }

  std::string String() { return std::string(in_.String().value_or("")); }

  bool Flag() {
    const uint8_t flag = in_.U8().value_or(0);
    canonical_ = canonical_ && flag <= 1;
    return flag == 1;
  }

  ByteReader in_;
  bool canonical_ = true;
};

class MutationDigest {
 public:
  void Add(uint64_t value) {
    hash_ = (hash_ ^ value) * 0x9E3779B97F4A7C15U;
    hash_ ^= hash_ >> 32U;
  }

  void Add(const KeyWrite& write) {
    Add(KindOf(write));
    Add(Hash64(write.key));
    Add(write.if_version.value_or(~Version{0}));  // ~0 is never a real version.
    if (write.is_plain) {
      if (write.action == Action::kPut) Add(Checksum64(write.value));
      if (write.action == Action::kIncrement) Add(static_cast<uint64_t>(write.by));
      return;
    }
    Add(static_cast<uint64_t>(write.action));
    Add(Checksum64(write.value));
    Add(static_cast<uint64_t>(write.by));
    Add(static_cast<uint64_t>(write.lifetime.kind));
    Add(write.lifetime.ms);
    Add(write.if_value ? Hash64(*write.if_value) : 0);
    Add(write.if_exists.has_value() ? static_cast<uint64_t>(*write.if_exists) : 2);
    Add(static_cast<uint64_t>(write.if_expiry));
  }

  [[nodiscard]] uint32_t Get() const { return std::max(static_cast<uint32_t>(hash_), 1U); }

 private:
  uint64_t hash_ = 0;
};

}  // namespace

uint32_t DigestOf(const Mutation& mutation) {
  MutationDigest digest;
  if (mutation.is_batch) digest.Add(kBatch);
  for (const KeyWrite& write : mutation.writes) digest.Add(write);
  return digest.Get();
}

std::string EncodeCommand(const Command& command) {
  return Encoder().Encode(command);
}

StatusOr<Command> DecodeCommand(std::string_view payload) {
  return Decoder(payload).Decode();
}

}  // namespace kvd::partition
