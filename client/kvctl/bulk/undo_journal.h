// The file in which a command notes its changes of keys. It is only appended to.
//
// It is a sequence of frames: a u32 size, its complement, a digest, and a piece of that size
// (client/backup/piece.h). A piece holds whole entries. For example, overwriting a collection of
// two parts gives a SavedKey and two SavedParts before the write, and an Outcome after it.
//
// Threading: confined to one thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "client/files/file.h"
#include "client/parts.h"
#include "common/bytes.h"
#include "common/status.h"

namespace kvd::kvctl {

// What a write leaves of a key.
struct KeyContent {
  // Of the value and the expiry time; 0: the key is absent. Of a collection it has only the root.
  uint64_t fingerprint = 0;
  UnixMillis expires_at = 0;

  [[nodiscard]] static KeyContent Of(std::string_view value, UnixMillis expires_at);
  [[nodiscard]] static KeyContent Of(const client::KeyRoot& root);
};

// A key that is about to be changed. Its parts follow. If fewer do, the entry is void.
struct SavedKey {
  std::string key{};
  client::KeyRoot before{};
  KeyContent after{};
  bool is_equal = false;  // The write changes only the version, so the value is not saved.
};

struct SavedPart {
  PartNumber number = 0;
  std::string value{};
};

// The answer to the latest write of a key.
struct WriteOutcome {
  uint64_t key_hash = 0;
  std::optional<Version> version{};  // 0: it is deleted. nullopt: the condition has failed.
};

// Stands for the entries of a damaged frame. It is never stored.
struct JournalGap {};

using JournalEntry = std::variant<JournalGap, SavedKey, SavedPart, WriteOutcome>;

// One frame, and its content.
[[nodiscard]] std::string EncodeFrame(std::string_view content);
[[nodiscard]] StatusOr<std::string> DecodeFrame(std::string_view frame);

class JournalWriter {
 public:
  // Creates or opens the file, and locks it. kUnavailable: another process has the lock.
  [[nodiscard]] Status Open(const std::string& name);

  // Drops all behind the first `bytes`, such as a frame that was half written.
  [[nodiscard]] Status ContinueAt(uint64_t bytes);

  // These write a frame when enough has come together. After an error, call nothing else.
  [[nodiscard]] Status Add(const SavedKey& saved);
  [[nodiscard]] Status Add(const SavedPart& part);
  void Add(const WriteOutcome& outcome);

  // Makes all entries durable.
  [[nodiscard]] Status Sync();

  [[nodiscard]] uint64_t bytes() const { return bytes_; }  // Of the whole frames in the file.

 private:
  [[nodiscard]] Status WriteFrame(size_t least_bytes);

  files::File file_;
  ByteWriter entries_;
  uint64_t bytes_ = 0;
  uint64_t synced_bytes_ = 0;
};

class JournalReader {
 public:
  // The file is known to have had `least_bytes`. Behind those, a frame may be cut off, because its
  // writer was killed.
  [[nodiscard]] Status Open(const std::string& name, uint64_t least_bytes);

  // nullopt at the end. Damage is no error: see damage().
  [[nodiscard]] StatusOr<std::optional<JournalEntry>> Next();

  // The first damage that was passed over. A damaged size, or a file that is too short, ends it.
  [[nodiscard]] const Status& damage() const { return damage_; }
  [[nodiscard]] uint64_t bytes() const { return bytes_; }  // Of the whole frames that were read.

 private:
  [[nodiscard]] StatusOr<std::optional<std::string>> ReadFrame();
  [[nodiscard]] StatusOr<bool> Fill(size_t bytes);
  void NoteDamage(const Status& how);

  files::File file_;
  std::string name_;
  uint64_t least_bytes_ = 0;
  uint64_t bytes_ = 0;
  std::string ahead_;  // Read from the file, from the start of the next frame.
  std::string content_;
  ByteReader entries_{""};  // Points into `content_`.
  Status damage_;
};

}  // namespace kvd::kvctl
