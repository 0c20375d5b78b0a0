#include "server/partition/command.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/bytes.h"
#include "common/check.h"
#include "common/hash.h"

namespace kvd::partition {
namespace {

constexpr uint8_t kFormatWithoutPurpose = 1;
constexpr uint8_t kFormatWithPurpose = 2;
constexpr uint8_t kFormatWithTime = 3;
enum Kind : uint8_t { kPut = 1, kDelete = 2, kIncrement = 3, kBatch = 4, kKeyWrite = 5 };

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
    if (command.now != 0) out_.Integers(kFormatWithTime, command.now);
    out_.U8(has_purpose ? kFormatWithPurpose : kFormatWithoutPurpose).U8(command.id ? 1 : 0);
    if (command.id) {
      out_.Integers(command.id->client, command.id->sequence, command.id->done_below,
                    command.id->base);
    }
    if (has_purpose) out_.U32(command.purpose.what).U32(command.purpose.who);
    std::visit(*this, command.mutation);
    return out_.Take();
  }

  void operator()(const Put& put) {
    out_.U8(kPut);
    Condition(put.if_version);
    out_.String(put.key).String(put.value);
  }

  void operator()(const Delete& del) {
    out_.U8(kDelete);
    Condition(del.if_version);
    out_.String(del.key);
  }

  void operator()(const Increment& increment) {
    out_.U8(kIncrement).String(increment.key).U64(static_cast<uint64_t>(increment.by));
  }

  void operator()(const Batch& batch) {
    out_.U8(kBatch).U32(static_cast<uint32_t>(batch.items.size()));
    for (const Batch::Item& item : batch.items) std::visit(*this, item);
  }

  void operator()(const KeyWrite& write) {
    out_.U8(kKeyWrite).U8(static_cast<uint8_t>(write.action)).String(write.key);
    if (write.action == KeyWrite::Action::kExpire) return;
    out_.U8(static_cast<uint8_t>(write.lifetime.kind)).U64(write.lifetime.ms);
    Condition(write.if_version);
    out_.U8(write.if_value ? 1 : 0);
    if (write.if_value) out_.String(*write.if_value);
    out_.U8(write.if_exists.has_value() ? 1 : 0);
    if (write.if_exists.has_value()) out_.U8(*write.if_exists ? 1 : 0);
    out_.U8(static_cast<uint8_t>(write.if_end));
    if (write.action == KeyWrite::Action::kPut) out_.String(write.value);
    if (write.action == KeyWrite::Action::kIncrement) out_.U64(static_cast<uint64_t>(write.by));
  }

 private:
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
    KVD_RETURN_IF_ERROR(Read(command.mutation));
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

  // In place: every replica does this for every write.
  Status Read(Mutation& mutation) {
    const uint8_t kind = in_.U8().value_or(0);
    if (kind == kBatch) return Read(mutation.emplace<Batch>());
    if (kind != kIncrement) return ReadItem(kind, mutation);
    auto& increment = mutation.emplace<Increment>();
    increment.key = String();
    increment.by = static_cast<int64_t>(in_.U64().value_or(0));
    return OkStatus();
  }

  // The count is not trusted: memory grows with the items that are there.
  Status Read(Batch& batch) {
    const uint32_t count = in_.U32().value_or(0);
    for (uint32_t i = 0; i < count; ++i) {
      KVD_RETURN_IF_ERROR(ReadItem(in_.U8().value_or(0), batch.items.emplace_back()));
    }
    return OkStatus();
  }

  // What stands alone or in a batch.
  template <typename Variant>
  Status ReadItem(uint8_t kind, Variant& item) {
    if (kind == kPut) return Read(item.template emplace<Put>());
    if (kind == kDelete) return Read(item.template emplace<Delete>());
    if (kind == kKeyWrite) return Read(item.template emplace<KeyWrite>());
    return kind > kKeyWrite ? TooNew("kind", kind, kKeyWrite) : Damaged();
  }

  Status Read(Put& put) {
    put.if_version = Condition();
    put.key = String();
    put.value = String();
    return OkStatus();
  }

  Status Read(Delete& del) {
    del.if_version = Condition();
    del.key = String();
    return OkStatus();
  }

  Status Read(KeyWrite& write) {
    KVD_ASSIGN_OR_RETURN(write.action, UpTo("action", KeyWrite::Action::kExpire));
    write.key = String();
    if (write.action == KeyWrite::Action::kExpire) return OkStatus();
    KVD_ASSIGN_OR_RETURN(write.lifetime.kind, UpTo("lifetime", Lifetime::Kind::kTtlIfNew));
    write.lifetime.ms = Time();
    write.if_version = Condition();
    if (Flag()) write.if_value = String();
    if (Flag()) write.if_exists = Flag();
    KVD_ASSIGN_OR_RETURN(write.if_end, UpTo("condition", KeyWrite::IfEnd::kAfter));
    if (write.action == KeyWrite::Action::kPut) write.value = String();
    if (write.action == KeyWrite::Action::kIncrement) {
      write.by = static_cast<int64_t>(in_.U64().value_or(0));
    }
    return OkStatus();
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

// Takes one value after the other; their order counts.
class MutationDigest {
 public:
  void Add(uint64_t value) {
    hash_ = (hash_ ^ value) * 0x9E3779B97F4A7C15U;
    hash_ ^= hash_ >> 32U;
  }

  void operator()(const Put& put) {
    Begin(kPut, put.key, put.if_version);
    Add(Hash64(put.value));
  }
  void operator()(const Delete& del) { Begin(kDelete, del.key, del.if_version); }
  void operator()(const Increment& increment) {
    Begin(kIncrement, increment.key, std::nullopt);
    Add(static_cast<uint64_t>(increment.by));
  }
  void operator()(const Batch& batch) {
    Add(kBatch);
    for (const Batch::Item& item : batch.items) std::visit(*this, item);
  }
  void operator()(const KeyWrite& write) {
    Begin(kKeyWrite, write.key, write.if_version);
    Add(static_cast<uint64_t>(write.action));
    Add(Hash64(write.value));
    Add(static_cast<uint64_t>(write.by));
    Add(static_cast<uint64_t>(write.lifetime.kind));
    Add(write.lifetime.ms);
    Add(write.if_value ? Hash64(*write.if_value) : 0);
    Add(write.if_exists.has_value() ? static_cast<uint64_t>(*write.if_exists) : 2);
    Add(static_cast<uint64_t>(write.if_end));
  }

  [[nodiscard]] uint32_t Get() const { return std::max(static_cast<uint32_t>(hash_), 1U); }

 private:
  void Begin(Kind kind, std::string_view key, const std::optional<Version>& if_version) {
    Add(kind);
    Add(Hash64(key));
    Add(if_version ? *if_version : ~Version{0});  // No entry has that index.
  }

  uint64_t hash_ = 0;
};

}  // namespace

uint32_t DigestOf(const Mutation& mutation) {
  MutationDigest digest;
  std::visit(digest, mutation);
  return digest.Get();
}

std::string EncodeCommand(const Command& command) {
  return Encoder().Encode(command);
}

StatusOr<Command> DecodeCommand(std::string_view payload) {
  return Decoder(payload).Decode();
}

}  // namespace kvd::partition
