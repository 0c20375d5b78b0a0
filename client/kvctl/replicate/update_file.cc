#include "client/kvctl/replicate/update_file.h"

#include <fcntl.h>

#include <cstddef>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <utility>

#include "common/bytes.h"
#include "common/hash.h"
#include "common/machine/owner.h"

namespace kvd::kvctl {
namespace {

enum class UpdateEntryFormat : uint8_t { kKeyChanges = 1, kCollectionPage = 2, kUpdateSummary = 3 };

constexpr size_t kUpdateFrameHeadBytes = sizeof(uint32_t) + sizeof(uint64_t);

// An entry has a few MiB and one value. A larger size is damage, and must not be read into memory.
constexpr size_t kLargestUpdateEntry = size_t{256} << 20U;

struct UpdateEntryEncoder {
  ByteWriter& out;

  void operator()(const KeyChanges& changes) const {
    Begin(UpdateEntryFormat::kKeyChanges).U64(changes.size());
    for (const auto& [key, change] : changes) {
      out.String(key).U64(change.expires_at_ms);
      Value(change.value);
    }
  }

  void operator()(const CollectionPage& of_key) const {
    const client::PartsPage& page = of_key.page;
    Begin(UpdateEntryFormat::kCollectionPage).String(of_key.key).U64(page.root.version);
    out.String(page.root.value).U64(page.root.expires_at).U64(page.root.parts);
    for (const bool flag : {page.is_first, page.is_last, page.is_difference}) out.U8(flag ? 1 : 0);
    out.U64(page.parts.size());
    for (const Part& part : page.parts) {
      out.U64(part.number);
      Value(part.value);
    }
  }

  void operator()(const UpdateSummary& summary) const {
    Begin(UpdateEntryFormat::kUpdateSummary).U64(summary.copy_id).String(summary.saved_token);
    out.String(summary.token).U64(summary.as_of_ms).U8(summary.is_one_state ? 1 : 0);
  }

  [[nodiscard]] ByteWriter& Begin(UpdateEntryFormat format) const {
    return out.U8(static_cast<uint8_t>(format));
  }

  void Value(const std::optional<std::string>& value) const {
    out.U8(value ? 1 : 0);
    if (value) out.String(*value);
  }
};

class UpdateEntryDecoder {
 public:
  explicit UpdateEntryDecoder(std::string_view bytes) : in_(bytes) {}

  // Returns nullopt if the entry is malformed, or of an unknown format.
  std::optional<UpdateEntry> Decode() {
    std::optional<UpdateEntry> entry;
    switch (static_cast<UpdateEntryFormat>(in_.U8().value_or(0))) {
      case UpdateEntryFormat::kKeyChanges:
        entry = Changes();
        break;
      case UpdateEntryFormat::kCollectionPage:
        entry = Page();
        break;
      case UpdateEntryFormat::kUpdateSummary:
        entry = UpdateSummary{Number(), Text(), Text(), Number(), Flag()};
        break;
    }
    if (!in_.exhausted()) entry.reset();
    return entry;
  }

 private:
  KeyChanges Changes() {
    KeyChanges changes;
    for (uint64_t left = Number(); left > 0 && in_.ok(); --left) {
      KeyChange& change = changes[Text()];
      change.expires_at_ms = Number();
      change.value = Value();
    }
    return changes;
  }

  CollectionPage Page() {
    CollectionPage of_key{.key = Text(),
                          .page = {.root = {Number(), Text(), Number(), Number()},
                                   .is_first = Flag(),
                                   .is_last = Flag(),
                                   .is_difference = Flag()}};
    for (uint64_t left = Number(); left > 0 && in_.ok(); --left) {
      of_key.page.parts.push_back({Number(), Value()});
    }
    return of_key;
  }

  uint64_t Number() { return in_.U64().value_or(0); }
  bool Flag() { return in_.U8() == 1; }
  std::string Text() { return std::string(in_.String().value_or("")); }
  std::optional<std::string> Value() { return Flag() ? std::optional(Text()) : std::nullopt; }

  ByteReader in_;
};

// Reads from `file` until `ahead` has so many bytes, or the file ends.
Status ReadUpdateBytes(files::File& file, std::string& ahead, size_t bytes) {
  while (ahead.size() < bytes) {
    KVD_ASSIGN_OR_RETURN(const std::string more, file.ReadSome());
    if (more.empty()) break;
    ahead += more;
  }
  return OkStatus();
}

// Returns nullopt if the next frame is damaged or missing.
StatusOr<std::optional<UpdateEntry>> ReadUpdateFrame(files::File& file, std::string& ahead) {
  KVD_RETURN_IF_ERROR(ReadUpdateBytes(file, ahead, kUpdateFrameHeadBytes));
  const size_t size = ByteReader(ahead).U32().value_or(0);
  if (size > kLargestUpdateEntry) return std::optional<UpdateEntry>();
  KVD_RETURN_IF_ERROR(ReadUpdateBytes(file, ahead, kUpdateFrameHeadBytes + size));
  ByteReader in(ahead);
  (void)in.U32();
  const std::optional<uint64_t> checksum = in.U64();
  const std::optional<std::string_view> content = in.Raw(size);
  if (!content || checksum != Checksum64(*content)) return std::optional<UpdateEntry>();
  std::optional<UpdateEntry> entry = UpdateEntryDecoder(*content).Decode();
  ahead.erase(0, kUpdateFrameHeadBytes + size);
  return entry;
}

}  // namespace

UpdateFile::UpdateFile(const std::string& state_file)
    : name_(state_file + ".update"), draft_name_(name_ + ".kvctl-tmp") {}

Status UpdateFile::Append(const UpdateEntry& entry) {
  if (!draft_) {
    DropDraft();
    KVD_RETURN_IF_ERROR(draft_.emplace().Open(draft_name_, O_WRONLY | O_CREAT | O_EXCL));
    machine::LeaveToOwner(draft_name_);
  }
  ByteWriter out;
  std::visit(UpdateEntryEncoder{out}, entry);
  const std::string& content = out.bytes();
  draft_bytes_ += kUpdateFrameHeadBytes + content.size();
  std::error_code error;
  const std::filesystem::space_info space = std::filesystem::space(draft_name_, error);
  // Some file systems report no size at all.
  if (!error && space.capacity != 0 && draft_bytes_ > space.available) {
    return MakeStatus(StatusCode::kResourceExhausted,
                      draft_name_ + " would take more than half of the free space");
  }
  const auto size = static_cast<uint32_t>(content.size());
  KVD_RETURN_IF_ERROR(draft_->Write(ByteWriter().U32(size).U64(Checksum64(content)).bytes()));
  return draft_->Write(content);
}

Status UpdateFile::Commit(const UpdateSummary& summary) {
  KVD_RETURN_IF_ERROR(Append(summary));
  KVD_RETURN_IF_ERROR(draft_->CommitAs(name_));
  DropDraft();
  return files::SyncFolderOf(name_);
}

void UpdateFile::DropDraft() {
  draft_.reset();
  draft_bytes_ = 0;
  std::error_code ignored;
  std::filesystem::remove(draft_name_, ignored);
}

Result<> UpdateFile::Read(absl::FunctionRef<Result<>(UpdateEntry&)> visit) const {
  files::File file;
  KVD_RETURN_IF_ERROR(FromLocal(file.Open(name_, O_RDONLY)));
  std::string ahead;
  for (bool is_last = false; !is_last;) {
    KVD_ASSIGN_OR_RETURN(std::optional<UpdateEntry> entry, FromLocal(ReadUpdateFrame(file, ahead)));
    if (!entry) return LocalFailure(MakeStatus(StatusCode::kDataLoss, name_ + " is damaged"));
    is_last = std::holds_alternative<UpdateSummary>(*entry);
    KVD_RETURN_IF_ERROR(visit(*entry));
  }
  return Ok();
}

Result<std::optional<UpdateSummary>> UpdateFile::FindUnfinished(const CopyState& saved) const {
  std::optional<UpdateSummary> found;
  if (saved.needs_sweep || saved.needs_repair || files::SizeOfFile(name_) == 0) return found;
  KVD_RETURN_IF_ERROR(Read([&](const UpdateEntry& entry) {
    const auto* summary = std::get_if<UpdateSummary>(&entry);
    const bool fits = summary != nullptr && summary->copy_id == saved.copy_id &&
                      (summary->saved_token == saved.token || summary->token == saved.token);
    if (fits) found = *summary;
    return Ok();
  }));
  return found;
}

void UpdateFile::Remove() const {
  std::error_code ignored;
  std::filesystem::remove(name_, ignored);
}

}  // namespace kvd::kvctl
