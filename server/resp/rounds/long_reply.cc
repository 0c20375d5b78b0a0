#include "server/resp/rounds/long_reply.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <limits>
#include <utility>

#include "common/bytes.h"
#include "common/hash.h"
#include "server/resp/commands/errors.h"

namespace kvd::resp {
namespace {

// A reply that has begun is worth waiting for a failover, because its failure costs the connection.
constexpr Duration kRetryTimeoutWithinReply = std::chrono::seconds(30);

constexpr Duration kPauseOfLongReply = std::chrono::milliseconds(20);

}  // namespace

LongReply::LongReply(Round::Context& context, Task& task, Connection connection)
    : context_(context),
      backend_(context.backend),
      task_(task),
      connection_(std::move(connection)),
      frozen_(backend_, context.pages, task.keys),
      progressed_at_(backend_.Now()) {}

void LongReply::Start() {
  After(Duration::zero(), &LongReply::Freeze);
}

void LongReply::Resume() {
  if (std::exchange(is_paused_, false)) After(Duration::zero(), &LongReply::BeginPiece);
}

void LongReply::After(Duration pause, void (LongReply::*step)()) {
  backend_.After(pause, [self = shared_from_this(), step] { (*self.*step)(); });
}

FrozenKeys::Done LongReply::ThenOrRetry(void (LongReply::*then)(), void (LongReply::*again)()) {
  return [this, self = shared_from_this(), then, again](std::optional<Refusal> refusal) {
    const Instant now = backend_.Now();
    if (!refusal) {
      progressed_at_ = now;
      return (this->*then)();
    }
    const Duration patience = has_sent_ ? kRetryTimeoutWithinReply : Round::kRetryTimeout;
    if (IsOutage(ErrorOf(*refusal)) && now - progressed_at_ < patience && !task_.is_disconnected)
      return After(refusal->retry_after.value_or(5 * kPauseOfLongReply), again);
    // A lost snapshot does not stop the next attempt of the client.
    if (refusal->reason == Reason::kNotFound && !has_sent_) refusal->reason = Reason::kOverloaded;
    task_.refused_for = refusal->reason;
    Fail(ErrorOf(*refusal));
  };
}

void LongReply::Freeze() {
  if (task_.keys.empty()) return OnFrozen();
  frozen_.Freeze(ThenOrRetry(&LongReply::OnFrozen, &LongReply::Freeze));
}

void LongReply::OnFrozen() {
  if (task_.kind == Task::Kind::kExec) {
    for (const auto& [key, version] : *task_.watched) {
      if (version != frozen_.VersionOf(key)) return End(Reply::NullArray());
    }
    EncodeHead(Reply::Kind::kArray, task_.calls.size(), connection_.protocol, prefix_);
  }
  rules_ = backend_.access_rules();
  around_ = SurroundingsIn(context_, rules_.get());
  around_.now_micros = context_.last_micros =
      std::max(context_.last_micros + 1, around_.now * 1000);
  around_.is_on_port = false;
  around_.sandbox = nullptr;
  around_.audience = nullptr;
  BeginPiece();
}

void LongReply::BeginPiece() {
  begun_at_ = progressed_at_ = backend_.Now();
  frozen_.Touch();
  ResetTable();
  RunPass();
}

void LongReply::ResetTable() {
  piece_.reset();
  table_.emplace();
  if (root_.is_set()) frozen_.Reload(*table_, root_key_, root_);
}

Ranks LongReply::slice() const {
  return {entries_sent_, std::min(entries_sent_ + slice_entries_, outline_.gaps[gap_].entries)};
}

// A slice of several entries fails early, and is then made smaller. A single entry has no limit,
// because it was accepted when it was written.
void LongReply::RunPass() {
  if (task_.is_disconnected) return End({.kind = Reply::Kind::kSeveral});
  Workspace::Surroundings around = around_;
  if (is_in_gap()) {
    around.max_work = slice().size() > 1 ? 4 * slice_bytes() : std::numeric_limits<int64_t>::max();
  }
  piece_.reset();
  auto work = [this, around](Sandbox& /*sandbox*/) {
    table_->BeginPass();
    Workspace workspace(*table_, around, [] {});
    piece_ = is_in_gap() ? MakeSlice(workspace) : MakeOutline(workspace);
    const PageTable* pages = table_->pages();
    piece_->cost = std::max(workspace.work(), pages != nullptr ? pages->used_bytes() : 0);
  };
  const Backend::Job job{.deadline = backend_.Now() + kRetryTimeoutWithinReply,
                         .user = task_.caller ? Hash64(task_.caller->uri) : 0};
  backend_.Offload(job, std::move(work), [self = shared_from_this()] { self->OnPassed(); });
}

LongReply::Piece LongReply::MakeOutline(Workspace& workspace) const {
  Piece piece;
  workspace.BeginTask({.flags = task_.flags,
                       .caller = task_.caller ? &*task_.caller : nullptr,
                       .sliced = &piece.gaps});
  Reply outline = task_.calls[call_].Run(workspace);
  if (table_->Footprint() > around_.max_work + around_.paging.max_large_bytes) {
    outline = Reply::Error(
        fmt::format("ERR this would read more than {} (resp.max_command_bytes); send it in parts",
                    FormatBytes(around_.max_work)));
  } else if (table_->is_guessing()) {
    return {.is_guess = true};
  }
  piece.encoded = EncodeAroundGaps(outline, connection_.protocol);
  piece.gaps.resize(piece.encoded.size() - 1);  // An error has none.

  // In a transaction, the error of one command is only an item of the reply.
  if (outline.is_error() && task_.kind == Task::Kind::kCall) piece.error = std::move(outline);
  return piece;
}

LongReply::Piece LongReply::MakeSlice(Workspace& workspace) const {
  const Workspace::Sliced& gap = outline_.gaps[gap_];
  const Ranks ranks = slice();
  workspace.BeginTask({});
  workspace.Select(task_.calls[call_].database);
  Reply items = workspace.Attempt({}, {}, [&] { return gap.read(ranks, workspace); });
  if (items.is_error()) return {.is_guess = table_->is_guessing(), .error = std::move(items)};
  if (table_->is_guessing()) return {.is_guess = true};
  Piece piece;
  std::string& encoded = piece.encoded.emplace_back();
  encoded.reserve(FootprintOf(items));
  if (ranks.begin == 0) {
    const size_t items_per_entry = items.items.size() / ranks.size();
    EncodeHead(items.kind, gap.entries * items_per_entry, connection_.protocol, encoded);
  }
  EncodeItems(items, connection_.protocol, encoded);
  return piece;
}

void LongReply::OnPassed() {
  if (!piece_) {
    return Fail(ErrorOf({Reason::kOverloaded, "long commands kept this node busy; not read"}));
  }
  const uint64_t bytes = table_->Footprint();
  if (is_in_gap() && slice().size() > 1 &&
      (piece_->error || piece_->cost > 2 * slice_bytes() || bytes > 8 * slice_bytes())) {
    slice_entries_ = (slice().size() + 3) / 4;
    ResetTable();
    return RunPass();
  }
  if (!Hold(bytes)) return;
  if (piece_->is_guess)
    return frozen_.Load(*table_, ThenOrRetry(&LongReply::RunPass, &LongReply::RunPass));
  piece_->error ? Fail(*std::move(piece_->error)) : Send();
}

// Returns false if the piece has to wait for memory, and begins again. As for a round, the wait for
// unread replies ends, so that the port closes the clients that never read.
bool LongReply::Hold(uint64_t bytes) {
  if (!context_.HasRoomForReply(bytes) && backend_.Now() - begun_at_ < Round::kRetryTimeout) {
    context_.memory.Release(share_);
    ResetTable();
    After(kPauseOfLongReply, &LongReply::RunPass);
    return false;
  }
  if (context_.memory.TryGrow(share_, bytes)) return true;
  ResetTable();
  context_.memory.Grow(share_, std::max(bytes, 2 * share_.bytes),
                       [self = shared_from_this()] { self->RunPass(); });
  return false;
}

void LongReply::Send() {
  const std::vector<std::string_view> used = table_->UsedKeys(Extent::kValue);
  root_ = {};
  if (used.size() == 1) {
    Value& value = table_->At(used.front()).stored;
    root_key_ = *std::ranges::lower_bound(task_.keys, used.front());
    if (value.is_set() && value.is_paged()) root_ = value.Encoded();
  }
  table_.reset();
  context_.memory.Release(share_);

  Piece piece = *std::exchange(piece_, std::nullopt);
  std::string bytes = std::move(piece.encoded.front());
  if (!is_in_gap()) {
    outline_ = std::move(piece);
    gap_ = 0;
    if (is_in_gap()) {  // Nothing is sent yet, so that a failure of the first slice is an error.
      prefix_ += bytes;
      return BeginPiece();
    }
  } else if (entries_sent_ = slice().end; entries_sent_ == outline_.gaps[gap_].entries) {
    bytes += outline_.encoded[++gap_];
    entries_sent_ = 0;
    slice_entries_ = 1;
  } else if (piece.cost < slice_bytes() * 2 / 3) {
    slice_entries_ = std::min(2 * slice_entries_, outline_.gaps[gap_].entries);
  }

  const bool is_last = !is_in_gap() && ++call_ == task_.calls.size();
  has_sent_ = true;
  is_paused_ = !is_last;
  context_.held_by_clients += bytes.size();
  if (!prefix_.empty()) connection_.send(std::exchange(prefix_, {}));
  connection_.send(std::move(bytes));
  if (is_last || task_.is_disconnected) End({.kind = Reply::Kind::kSeveral});
}

void LongReply::Fail(Reply error) {
  if (!has_sent_) return End(std::move(error));
  std::string why = "its long reply could not be completed: " + WithoutData(error.text);
  End({.kind = Reply::Kind::kSeveral}, std::move(why));
}

void LongReply::End(Reply reply, std::string why_cut_off) {
  is_paused_ = false;
  frozen_.End();
  context_.memory.Release(share_);
  task_.reply = std::move(reply);
  connection_.ended(std::move(why_cut_off));
}

}  // namespace kvd::resp
