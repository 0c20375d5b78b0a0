#include "server/gateway/recorder.h"

#include <string>
#include <string_view>
#include <utility>
#include <variant>

namespace kvd::gateway {
namespace {

void NoteAccess(std::unique_ptr<Recorder::Notes>& notes, SampledAccess access, uint64_t bytes,
                bool writes) {
  if (notes == nullptr) notes = std::make_unique<Recorder::Notes>();
  access.bytes = bytes;
  access.writes = writes;
  notes->sampled.push_back(std::move(access));
}

}  // namespace

std::unique_ptr<Recorder::Notes> Recorder::TakeNotes(const Origin& origin,
                                                     const node::Operation& operation) {
  std::unique_ptr<Notes> notes;
  if (const auto* command = std::get_if<node::Command>(&operation)) {
    for (const node::KeyWrite& write : command->mutation.writes) {
      const uint64_t weight = activity_.Draw();
      if (weight > 0) NoteAccess(notes, {origin, write.key, weight}, write.bytes(), write.writes());
    }
  } else if (const auto* read = std::get_if<node::AtomicRead>(&operation)) {
    for (const std::string& key : read->keys) {
      const uint64_t weight = activity_.Draw();
      if (weight > 0) NoteAccess(notes, {origin, key, weight}, key.size(), /*writes=*/false);
    }
    if (notes != nullptr) notes->keys = read->keys.size();
  } else if (std::holds_alternative<node::Administer>(operation) ||
             std::holds_alternative<node::Cut>(operation)) {
    auto action = AuditedActionOf(operation);
    if (!action) return notes;
    notes = std::make_unique<Notes>();
    notes->audit = AuditLine(origin, *std::move(action));
  } else if (const uint64_t weight = activity_.Draw(); weight > 0) {
    const std::string_view key = node::KeyOf(operation);
    NoteAccess(notes, {origin, key, weight}, key.size(), /*writes=*/false);
  }
  return notes;
}

std::unique_ptr<Recorder::Notes> Recorder::Begin(const Origin& origin,
                                                 const node::Operation& operation, Instant now) {
  if (const auto* command = std::get_if<node::Command>(&operation)) {
    for (const node::KeyWrite& write : command->mutation.writes) {
      if (write.action != node::KeyWrite::Action::kDelete) continue;
      audit_.CountDeletion(origin, write.key, now);
    }
  }
  auto notes = TakeNotes(origin, operation);
  if (const auto* trim = std::get_if<node::EventLogTrim>(&operation)) {
    if (notes == nullptr) notes = std::make_unique<Notes>();
    notes->trim = {std::string(origin.identity), std::string(origin.host), trim->log + "/"};
  }
  return notes;
}

void Recorder::OnResult(const Notes& notes, const node::Result& result, Instant now) {
  const auto* trimmed = std::get_if<node::EventLogTrimmed>(&result);
  if (!notes.trim || trimmed == nullptr || trimmed->deleted == 0) return;
  const auto& [identity, host, prefix] = *notes.trim;
  audit_.CountDeletion({identity, host}, prefix, now, trimmed->deleted);
}

void Recorder::End(Notes notes, std::optional<Reason> refused, uint64_t answer_bytes) {
  if (notes.audit) audit_.Write(*std::move(notes.audit), refused ? ReasonName(*refused) : "OK");
  for (SampledAccess& access : notes.sampled) {
    access.bytes += answer_bytes / notes.keys;
    access.is_refused = refused.has_value();
    activity_.Add(std::move(access));
  }
}

void Recorder::OnRefused(const Origin& origin, const node::Operation& operation, Reason reason) {
  const auto notes = TakeNotes(origin, operation);
  if (notes == nullptr) return;
  if (notes->audit) return audit_.WriteSparingly(*std::move(notes->audit), ReasonName(reason));
  End(std::move(*notes), reason, 0);
}

}  // namespace kvd::gateway
