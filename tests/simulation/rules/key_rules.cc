#include "tests/simulation/rules/key_rules.h"

#include <cstdlib>

#include "common/bytes.h"
#include "server/partition/edit.h"

namespace kvd::simulation {
namespace {

using partition::Edit;
using partition::KeyWrite;
using partition::Lifetime;
using Action = KeyWrite::Action;

UnixMillis NextEnd(const KeyWrite& write, const KeyState& state, UnixMillis time) {
  const auto [kind, ms] = write.lifetime;
  if (kind == Lifetime::Kind::kUntil) return ms;
  if (kind == Lifetime::Kind::kTtl) return time + ms;
  if (kind == Lifetime::Kind::kTtlIfNew && state.version == 0) return time + ms;
  return kind != Lifetime::Kind::kUnset || write.action == Action::kIncrement ? state.end : 0;
}

// The simulator's patches fit the version that they name.
std::string Patched(std::string value, std::string_view patch) {
  ByteReader in(patch);
  if (in.U32() != value.size()) return value;
  for (size_t at = 0; !in.exhausted();) {
    at += *in.U32();
    const uint32_t erased = *in.U32();
    const std::string_view inserted = *in.String();
    value.replace(at, erased, inserted);
    at += inserted.size();
  }
  return value;
}

PartStates Edited(PartStates parts, const Edit& edit, const DraftStates& drafts) {
  using Kind = partition::PartChange::Kind;
  for (const auto& [number, kind, bytes] : edit.parts) {
    if (kind == Kind::kPut) parts[number] = bytes;
    if (kind == Kind::kPatch) parts[number] = Patched(parts[number], bytes);
    if (kind == Kind::kStaged) parts[number] = drafts.at(edit.draft).parts.at(number);
    if (kind == Kind::kRemove) parts.erase(number);
  }
  return parts;
}

// Adds an edit or a draft to `expected`, which has the key's next version. Returns false if it
// fails.
bool ExpectEdit(const KeyWrite& write, const KeyState& state, const DraftStates& drafts,
                UnixMillis time, Expected& expected) {
  const Edit edit = partition::DecodeEdit(write.value).value();
  const bool is_draft = write.action == Action::kDraft;
  PartStates base;
  if (edit.base == Edit::Base::kKey) {
    if (state.parts.empty()) {
      expected = {.what = partition::Mismatch{write.key, state.version}};
      return false;
    }
    base = state.parts;
  }
  if (edit.draft != 0) {
    if (!drafts.contains(edit.draft) || drafts.at(edit.draft).key != write.key) {
      expected = {
          .what = *partition::Decision::Blaming("draft", is_draft ? "" : write.key)->impossible()};
      return false;
    }
    if (edit.base == Edit::Base::kDraft) base = drafts.at(edit.draft).parts;
  }
  KeyState& next = expected.changed.at(write.key);
  if (is_draft && edit.draft != 0 && edit.parts.empty()) {
    expected.attached.push_back(edit.draft);  // To no key: it is discarded.
    expected.changed.clear();
    return true;
  }
  if (is_draft) {
    expected.drafted[edit.draft != 0 ? edit.draft : next.version] = {
        write.key, Edited(base, edit, drafts), time};
    expected.changed.clear();
    return true;
  }
  if (edit.draft != 0) expected.attached.push_back(edit.draft);
  if (next.version == 0) return true;
  next.value = edit.is_patch ? Patched(state.value, edit.value) : std::string(edit.value);
  next.parts = Edited(base, edit, drafts);
  return true;
}

KeyState NextState(const KeyWrite& write, const KeyState& state, Version version, UnixMillis time) {
  if (write.action == Action::kDelete) return {};
  KeyState next{.version = version, .value = state.value, .end = NextEnd(write, state, time)};
  if (write.action == Action::kTouch || write.action == Action::kPatch) next.parts = state.parts;
  if (write.action == Action::kPut) next.value = write.value;
  if (write.action == Action::kPatch) next.value = Patched(state.value, write.value);
  if (write.action == Action::kIncrement) {
    next.value = std::to_string(std::strtoll(state.value.c_str(), nullptr, 10) + write.by);
  }
  return next;
}

bool MeetsConditions(const KeyWrite& write, const KeyState& state, UnixMillis next_end) {
  const bool exists = state.version != 0;
  if (write.if_version.value_or(state.version) != state.version) return false;
  if (write.if_exists.value_or(exists) != exists) return false;
  if (write.if_value && (!exists || *write.if_value != state.value)) return false;
  if (!exists || write.if_expiry == KeyWrite::IfExpiry::kAny) return true;
  const auto is_before = [](UnixMillis a, UnixMillis b) { return a != 0 && (b == 0 || a < b); };
  if (write.if_expiry == KeyWrite::IfExpiry::kBefore) return is_before(state.end, next_end);
  if (write.if_expiry == KeyWrite::IfExpiry::kAfter) return is_before(next_end, state.end);
  return (write.if_expiry == KeyWrite::IfExpiry::kSet) == (state.end != 0);
}

}  // namespace

Expected Expect(const partition::Mutation& mutation, const KeyStates& keys,
                const DraftStates& drafts, Version version, UnixMillis time) {
  const bool is_batch = mutation.is_batch;
  Expected expected{.what = partition::Written{version}};
  for (const KeyWrite& write : mutation.writes) {
    const KeyState state = keys.contains(write.key) ? keys.at(write.key) : KeyState{};
    const KeyState next = NextState(write, state, version, time);
    const auto misses = [&](Action action) { return write.action == action && state.version == 0; };
    if (!MeetsConditions(write, state, next.end) || (is_batch && misses(Action::kTouch))) {
      return {.what = partition::Mismatch{write.key, state.version}};
    }
    if (!is_batch && (misses(Action::kTouch) || misses(Action::kDelete)))
      return {.what = partition::Absent{}};
    // Clearing up changes nothing that anybody can see.
    if (write.action == Action::kCheck || write.action == Action::kExpire) continue;
    if (write.action == Action::kIncrement && !is_batch) {
      expected.what = partition::Written{version, std::stoll(next.value)};
    }
    expected.changed[write.key] = next.end != 0 && next.end <= time ? KeyState{} : next;
    if (write.has_edit() && !ExpectEdit(write, state, drafts, time, expected)) break;
  }
  return expected;
}

}  // namespace kvd::simulation
