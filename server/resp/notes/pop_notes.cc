#include "server/resp/notes/pop_notes.h"

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "common/bytes.h"
#include "server/node/core/ranges.h"
#include "server/partition/command.h"

namespace kvd::resp {
namespace {

using NoteKind = NoteStore::Kind;

std::string EncodePopNote(const Pop& pop) {
  ByteWriter out;
  out.Reserve(pop.bytes()).U32(pop.database).U8(pop.is_reversible ? 1 : 0);
  for (const std::string& word : pop.undo) out.String(word);
  return out.Take();
}

std::optional<Pop> DecodePopNote(std::string_view body) {
  ByteReader in(body);
  Pop pop{.undo = {}, .database = in.U32().value_or(0), .is_reversible = in.U8() == 1};
  while (in.ok() && !in.exhausted()) pop.undo.emplace_back(in.String().value_or(""));
  if (!in.ok() || pop.undo.size() < 2) return std::nullopt;
  return pop;
}

// The last byte of a commit's note is 0 for a single write, 1 for a transaction, or this. It then
// follows the encoded command and the stamp of each range check, all with their lengths.
constexpr uint8_t kCommitWithRanges = 2;

// The partition tells a recorded outcome only to the same writes and range checks, so the note has
// all of them.
std::string EncodeCommitNote(const node::Command& command) {
  if (command.ranges.empty()) {
    return ByteWriter(partition::EncodeCommand(command)).U8(command.is_transaction ? 1 : 0).Take();
  }
  ByteWriter out;
  out.String(partition::EncodeCommand(command));
  for (const node::RangeCheck& check : command.ranges) out.String(node::EncodeStamp(check));
  return out.U8(kCommitWithRanges).Take();
}

std::optional<node::Command> DecodeCommitNote(std::string_view body) {
  const std::string_view fields = body.substr(0, body.size() - 1);
  const bool has_ranges = body.ends_with(static_cast<char>(kCommitWithRanges));
  ByteReader in(fields);
  auto command = partition::DecodeCommand(has_ranges ? in.String().value_or("") : fields);
  if (!command.ok() || !command->id || command->mutation.writes.empty()) return std::nullopt;
  command->is_transaction = body.back() != 0;
  while (has_ranges && !in.exhausted()) {
    auto check = node::DecodeStamp(in.String().value_or(""));
    if (!check) return std::nullopt;
    command->ranges.push_back(*std::move(check));
  }
  return *std::move(command);
}

}  // namespace

PopNotes::Recovered PopNotes::Open(NoteMemory& memory, uint64_t cluster, uint64_t salt) {
  NoteStore::Found found = store_.Open(memory, cluster, salt);
  Recovered recovered;
  recovered.doubt = found.doubt.empty() ? "the node's file of notes is damaged" : found.doubt;
  std::map<NoteId, OpenCommit> commits;
  for (const auto& [id, state, body] : found.notes) {
    if (state.kind != NoteKind::kCommit || !found.doubt.empty()) continue;
    auto command = DecodeCommitNote(body);
    command ? (void)commits.emplace(id, OpenCommit{*std::move(command), {id}}) : Erase(id);
  }
  for (; !found.notes.empty(); found.notes.pop_back()) {
    const auto& [id, state, body] = found.notes.back();
    if (state.kind == NoteKind::kCommit) continue;
    std::optional<Pop> pop = DecodePopNote(body);
    if (!pop) {
      found.is_damaged = true;
      Erase(id);
      continue;
    }
    pop->note = id;
    const auto commit = commits.find(state.commit);
    if (state.kind == NoteKind::kOwed && found.doubt.empty()) {
      recovered.owed.push_back(*std::move(pop));
    } else if (commit == commits.end()) {
      recovered.doubtful.push_back(*std::move(pop));
    } else if (state.kind == NoteKind::kOwedIfApplied) {
      commit->second.notes.popped.push_back(id);
      commit->second.stakes.if_applied.push_back(*std::move(pop));
    } else {
      commit->second.notes.undone.push_back(id);
      commit->second.stakes.if_not_applied.push_back(*std::move(pop));
    }
  }
  for (auto& [id, commit] : commits) {
    const bool has_stakes = !commit.notes.popped.empty() || !commit.notes.undone.empty();
    has_stakes ? recovered.commits.push_back(std::move(commit)) : Erase(id);
  }
  if (found.is_damaged) {
    backend_.Log("notes damaged",
                 {LogLevel::kWarn,
                  "resp",
                  "the file with the notes of pops was damaged or of a newer kvd; if this node "
                  "has crashed, check the queues for missing jobs",
                  {}});
  }
  return recovered;
}

PopNotes::Commit PopNotes::BeforeCommit(const node::Command& command, const Moves& moves) {
  if (!store_.is_open() || (moves.popped.empty() && moves.undone.empty())) return {};
  Commit commit{Add({NoteKind::kCommit}, EncodeCommitNote(command))};
  if (commit.id == kNoNote) {
    // The next process could not learn whether these are back, and must not repeat that.
    for (const Pop* pop : moves.undone) Erase(pop->note);
    return {};
  }
  for (const Pop* pop : moves.undone) {
    store_.Set(pop->note, {NoteKind::kOwedUnlessApplied, commit.id});
    commit.undone.push_back(pop->note);
  }
  for (Pop* pop : moves.popped) {
    pop->note = Add({NoteKind::kOwedIfApplied, commit.id}, EncodePopNote(*pop));
    commit.popped.push_back(pop->note);
  }
  return commit;
}

void PopNotes::OnOutcome(const Commit& commit, bool is_applied) {
  for (const NoteId id : is_applied ? commit.undone : commit.popped) Erase(id);
  for (const NoteId id : is_applied ? commit.popped : commit.undone) {
    store_.Set(id, {NoteKind::kOwed});
  }
  Erase(commit.id);
}

// A new pop may hold the element of an undone one, so the two must never be owed together.
void PopNotes::BeforeDelivery(const Moves& moves) {
  if (!store_.is_open()) return;
  for (const Pop* pop : moves.undone) Erase(pop->note);
  for (Pop* pop : moves.popped) {
    if (pop->note == kNoNote) pop->note = Add({NoteKind::kOwed}, EncodePopNote(*pop));
  }
}

NoteId PopNotes::Add(NoteStore::State state, std::string_view body) {
  const StatusOr<NoteId> id = store_.Add(state, body);
  if (id.ok()) return *id;
  backend_.Log("notes full",
               {LogLevel::kWarn,
                "resp",
                "a pop is not noted, so a crash before its reply would lose the element; check the "
                "disk of the data directory",
                {{"error", kvd::Message(id.status())}}});
  return kNoNote;
}

}  // namespace kvd::resp
